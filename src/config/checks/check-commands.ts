import { constants } from 'node:fs';
import { access, stat } from 'node:fs/promises';
import { delimiter, join } from 'node:path';
import { hasCode } from '../../core/basics/thrown.ts';
import type { Observed } from './observed.ts';
import type { Environment } from '../sources/environment.ts';
import type { LocalConfig } from '../local-config.ts';
import { accountForNamedPrograms } from '../../system/named-programs.ts';

/** Whether the programs of callbacks and hooks exist. As in Patroni, a missing one does not stop the agent from starting. */
export async function checkCommands(
  { postgresql, bootstrap }: LocalConfig,
  env: Environment,
): Promise<readonly Observed[]> {
  const { callbacks, prePromote, beforeStop } = postgresql;
  const commands: readonly (readonly [path: readonly string[], words: readonly string[] | undefined])[] = [
    ...Object.entries(callbacks).map(([action, words]) => [['postgresql', 'callbacks', action], words] as const),
    [['postgresql', 'pre_promote'], prePromote],
    [['postgresql', 'before_stop'], beforeStop],
    [['bootstrap', 'post_bootstrap'], bootstrap?.postBootstrap],
  ];
  const checked = commands.map(async ([path, words]) => {
    const program = words?.[0];
    const reason = program === undefined ? undefined : await programProblem(program, env);
    if (reason === undefined) return [];
    const remedy = 'correct the command, or make the file executable (chmod +x)';
    return [
      { kind: 'unusableProgram', path, value: words?.join(' '), reason, remedy, severity: 'unreachable' } as const,
    ];
  });
  return [
    ...(await Promise.all(checked)).flat(),
    ...(commands.some(([, words]) => words !== undefined) ? unprivileged() : []),
  ];
}

function unprivileged(): readonly Observed[] {
  if (accountForNamedPrograms() === undefined) return [];
  const reason =
    'the account postgres can change this configuration, so its callbacks and other programs run as postgres, not as root';
  const remedy = 'run Kornak as postgres, or give the file and the directories above it to root';
  return [{ kind: 'ineffectiveSecurity', path: [], value: undefined, reason, remedy, severity: 'warning' }];
}

async function programProblem(program: string, env: Environment): Promise<string | undefined> {
  const places = program.includes('/')
    ? [program]
    : (env['PATH'] ?? '/usr/bin:/bin').split(delimiter).map((directory) => join(directory, program));
  const states = await Promise.all(places.map(stateOf));
  if (states.includes('executable')) return undefined;
  return states.includes('not executable') ? `${program} is not executable` : `there is no program ${program}`;
}

async function stateOf(path: string): Promise<'executable' | 'not executable' | 'absent'> {
  try {
    if (!(await stat(path)).isFile()) return 'absent';
    await access(path, constants.X_OK);
    return 'executable';
  } catch (thrown) {
    const isMissing = hasCode(thrown, 'ENOENT', 'ENOTDIR');
    return isMissing ? 'absent' : 'not executable';
  }
}
