import { type ChildProcess, execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { commandOf, environmentOf, setting, type Unit } from './unit-file.ts';

/** Starts one `Exec…` line of a unit, as the unit's user and in its own session. */
export function startLine(unit: Unit, line: string, added: Readonly<Record<string, string>>): ChildProcess {
  const user = /^-?\+/.test(line) ? 'root' : (setting(unit, 'User') ?? 'root');
  const [, , , group = '', , home = '/'] = execFileSync('getent', ['passwd', user], { encoding: 'utf8' }).split(':');
  const env = { PATH: '/usr/sbin:/usr/bin:/sbin:/bin', USER: user, HOME: home, ...environmentOf(unit), ...added };
  const account = [`--reuid=${user}`, `--regid=${setting(unit, 'Group') ?? group}`, '--init-groups'];
  return spawn('setpriv', [...account, '--', ...commandOf(line, env)], {
    cwd: '/',
    env,
    detached: true,
    stdio: ['ignore', 'inherit', 'inherit'],
  });
}

/** Runs the lines of `key` in order. Returns false at the first failure, unless that line starts with `-`. */
export async function runLines(
  unit: Unit,
  key: string,
  added: Readonly<Record<string, string>> = {},
): Promise<boolean> {
  for (const line of unit.get(key) ?? []) {
    const [code] = (await once(startLine(unit, line, added), 'exit')) as [number | null];
    if (code !== 0 && !line.startsWith('-')) return false;
  }
  return true;
}
