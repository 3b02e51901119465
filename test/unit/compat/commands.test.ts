import { expect, onTestFinished, test, vi } from 'vitest';
import { readArguments } from '../../../src/agent/arguments.ts';
import { ctlProgram } from '../../../src/cli/program.ts';
import type { GlobalOptions } from '../../../src/ctl/command-definition.ts';
import { readOptions } from '../../../src/demo/options.ts';
import { FakeTerminal } from '../ctl/a-session.ts';
import { released } from './released.ts';

const { kornakctl, kornak } = released('commands', '0.1.0') as {
  kornakctl: { globalFlags: readonly string[]; commands: Record<string, readonly string[]> };
  kornak: Record<string, string>;
};

/** Parses a command line, and stops the command when it asks for a connection. Rejects if the command does not get that far. */
function optionsOnConnect(line: string): Promise<GlobalOptions> {
  const argv = line.trim().split(' ');
  return new Promise((resolve, reject) => {
    const program = ctlProgram({
      terminal: new FakeTerminal(),
      ownVersion: () => '1.2.3',
      open(options) {
        resolve(options);
        return Promise.reject(new Error('stopped by the test'));
      },
      done: () => reject(new Error(`"${line}" ended without connecting`)),
    });
    // As in main(): query has -c and -d of its own.
    program.enablePositionalOptions(argv.includes('query'));
    program.parseAsync(argv, { from: 'user' }).catch(reject);
  });
}

test.each(Object.entries(kornakctl.commands))('kornakctl %s runs with each of its flags', async (command, flags) => {
  for (const flag of ['', ...flags]) {
    // A rolling restart takes no member names.
    const line = /^(--rolling|--anew)$/.test(flag) ? `restart cluster ${flag}` : `${command} ${flag}`;
    await expect(optionsOnConnect(line), line).resolves.toBeDefined();
  }
});

test.each(kornakctl.globalFlags)('kornakctl %s sets a global option', async (flag) => {
  expect(await optionsOnConnect(`${flag} list`)).not.toEqual(await optionsOnConnect('list'));
});

test('DCS_URL stands for --dcs-url', async () => {
  vi.stubEnv('DCS_URL', 'etcd3://192.0.2.9:2379');
  onTestFinished(() => void vi.unstubAllEnvs());
  expect(await optionsOnConnect('list')).toMatchObject({ dcsUrl: 'etcd3://192.0.2.9:2379' });
});

test.each(['bash', 'zsh', 'fish'])('kornakctl completion %s prints a script', async (shell) => {
  const log = vi.spyOn(console, 'log').mockReturnValue();
  onTestFinished(() => log.mockRestore());
  const parts = { terminal: new FakeTerminal(), ownVersion: () => '1.2.3', open: vi.fn(), done: vi.fn() };
  await ctlProgram(parts).parseAsync(['completion', shell], { from: 'user' });
  expect(log).toHaveBeenCalledWith(expect.stringContaining('kornakctl'));
});

test.each(Object.entries(kornak))('kornak %s is still understood as "%s"', (line, kind) => {
  expect(readArguments(line.split(' ')).kind).toBe(kind);
});

test('kornak demo keeps its flags and script words', () => {
  const script = 'kill-leader; kill-postgres; kill-agent; freeze-leader; switchover; restore; wait 1; quit';
  expect(readOptions(['--script', script, '--dir', '/srv/demo', '--keep', '--members', '2', '--yes'])).toMatchObject({
    kind: 'run',
    options: { dir: '/srv/demo', keep: true, memberCount: 2, script: { length: 8 } },
  });
  for (const flag of ['--help', '-h']) expect(readOptions([flag]).kind).toBe('help');
});
