// kornak --check-upgrade: whether this version could replace a running agent. If it refused the configuration only after that agent
// had exited, the guard would kill a primary.
import { readFileSync } from 'node:fs';
import type { Environment } from '../config/sources/environment.ts';
import { loadAtStart } from '../config/load.ts';
import { reasonOf } from '../core/basics/thrown.ts';
import { AGENT_ERRORS } from '../errors/agent.ts';
import { Refusal } from '../system/refusal.ts';
import { readArguments } from './arguments.ts';
import { refusalFor } from './load-config.ts';

/** Loads the configuration as a start would. `--validate-config` is stricter, and knows neither the agent's files nor its variables. */
export async function checkUpgrade(pid: number): Promise<void> {
  const { paths, env } = imitate(pid);
  const { config, findings } = await loadAtStart(paths, env);
  if (config === undefined) throw refusalFor(findings);
}

/** Takes on the directory and the user of the agent, and returns what else it was started with. */
function imitate(pid: number): { readonly paths: readonly string[]; readonly env: Environment } {
  const read = (file: string): string => readFileSync(`/proc/${pid}/${file}`, 'utf8');
  try {
    const paths = pathsIn(read('cmdline').split('\0').slice(0, -1));
    const variables = [...read('environ').matchAll(/([^\0=]+)=([^\0]*)\0/g)];
    const env = Object.fromEntries(variables.map(([, name = '', value]) => [name, value]));
    process.chdir(`/proc/${pid}/cwd`);
    if (process.getuid?.() === 0) becomeOwner(read('status'));
    return { paths, env };
  } catch (error) {
    throw new Refusal(AGENT_ERRORS.agentUnreadable({ pid, detail: reasonOf(error) }));
  }
}

/** Files that only root can read must not pass. */
function becomeOwner(status: string): void {
  const ids = (field: string): number[] =>
    (new RegExp(`^${field}:(.*)$`, 'm').exec(status)?.[1]?.match(/\d+/g) ?? []).map(Number);
  process.setgroups?.(ids('Groups'));
  process.setgid?.(Number(ids('Gid')[0]));
  process.setuid?.(Number(ids('Uid')[0]));
}

/** The command line begins with Node.js and its options, which the launcher follows. */
function pathsIn([, ...words]: readonly string[]): readonly string[] {
  const launcher = words.findIndex((word) => /(^|\/)(kornak|patroni)$/.test(word));
  const wanted = launcher < 0 ? undefined : readArguments(words.slice(launcher + 1));
  const agent = wanted?.kind === 'supervise' ? readArguments(wanted.agentArgs) : wanted;
  if (agent?.kind !== 'run') throw new Error('it is not a Kornak agent');
  return agent.paths;
}
