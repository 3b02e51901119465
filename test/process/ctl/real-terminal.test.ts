import { execFile } from 'node:child_process';
import { chmodSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect, onTestFinished, test } from 'vitest';
import { run } from '../../../src/local/process/run.ts';

const ROOT = join(import.meta.dirname, '../../..');

/** Prints a line repeatedly until stdout is closed. */
const WATCHING = `
  import { RealTerminal } from '${ROOT}/src/ctl/terminal/real-terminal.ts';
  import { watched } from '${ROOT}/src/ctl/terminal/watched.ts';
  await watched(100, new RealTerminal(), async () => ['now']);
  process.stderr.write('over');
`;

test('a watch ends silently when its reader closes the pipe', async () => {
  const script = '"$0" --import tsx --input-type=module -e "$1" | head -1';
  const ended = promisify(execFile)('sh', ['-c', script, process.execPath, WATCHING], { cwd: ROOT, timeout: 15_000 });
  expect(await ended).toEqual({ stdout: 'now\n', stderr: 'over' });
});

/** Asks three questions, and answers them through a pipe. */
function prompted(setup: string): Promise<{ stdout: string; stderr: string }> {
  const program = `
    import { RealTerminal } from '${ROOT}/src/ctl/terminal/real-terminal.ts';
    const terminal = new RealTerminal();
    ${setup}
    await terminal.ask('Primary', 'pg1');
    await terminal.confirm('Sure?');
    await terminal.askSecret('Password');
    await terminal.close();
  `;
  const script = 'printf "pg1\\ny\\nsecret\\n" | "$0" --import tsx --input-type=module -e "$1"';
  return promisify(execFile)('sh', ['-c', script, process.execPath, program], { cwd: ROOT, timeout: 15_000 });
}

test('prompts go to stdout as in patronictl, except the one for a password', async () => {
  expect(await prompted('')).toEqual({ stdout: 'Primary [pg1]: Sure? [y/N]: ', stderr: 'Password: ' });
});

test('prompts go to stderr while stdout is reserved for JSON', async () => {
  expect(await prompted('terminal.divert(() => {});')).toEqual({
    stdout: '',
    stderr: 'Primary [pg1]: Sure? [y/N]: Password: ',
  });
});

/** Runs a shell command in a pseudo-terminal, and returns all that it drew. */
async function screenOf(command: string, answers = ''): Promise<string> {
  const typist = [process.execPath, join(ROOT, 'test/support/type-answers.mjs'), command];
  return (await run(typist, { input: answers, env: { TERM: 'xterm', PAGER: 'cat' } })).stdout;
}

function scratchFiles(files: (dir: string) => Record<string, string>): string {
  const dir = mkdtempSync(join(tmpdir(), 'kornak-terminal-'));
  onTestFinished(() => rmSync(dir, { recursive: true }));
  chmodSync(dir, 0o755);
  for (const [name, text] of Object.entries(files(dir))) writeFileSync(join(dir, name), text, { mode: 0o755 });
  return dir;
}

test('the answer d shows the details, and the question is asked again', async () => {
  const dir = scratchFiles(() => ({
    'ask.mjs': `import { RealTerminal } from '${ROOT}/dist/ctl/terminal/real-terminal.js';
      const terminal = new RealTerminal();
      terminal.out(String(await terminal.confirm('Sure?', 'all steps')));
      await terminal.close();`,
  }));
  expect(await screenOf(`${process.execPath} ${dir}/ask.mjs`, 'd\ny\n')).toBe(
    'Sure? [y/N]: d\nall steps\nSure? [y/N]: y\ntrue\n',
  );
});

test.each(["read('/dev/zero')", "read('-')", "ask('Primary')"])('%s refuses input without an end', async (call) => {
  const program = `
    import { RealTerminal } from '${ROOT}/src/ctl/terminal/real-terminal.ts';
    await new RealTerminal().${call}.catch((error) => console.error(error.message));
  `;
  const script = '"$0" --import tsx --input-type=module -e "$1" </dev/zero';
  const ended = promisify(execFile)('sh', ['-c', script, process.execPath, program], { cwd: ROOT, timeout: 15_000 });
  expect((await ended).stderr).toContain('is larger than 64 MiB');
});
