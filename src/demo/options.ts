import { parseArgs } from 'node:util';
import { failed, succeeded } from '../core/basics/result.ts';
import { reasonOf } from '../core/basics/thrown.ts';
import { DEMO_ERRORS } from '../errors/demo.ts';
import type { Problem } from '../errors/problem.ts';
import { type Action, parseScript } from './script.ts';

export interface DemoOptions {
  /** undefined: use a temporary directory. */
  readonly dir: string | undefined;
  readonly keep: boolean;
  /** undefined: actions come only from key presses. */
  readonly script: readonly Action[] | undefined;
  readonly memberCount: number;
}

export type ReadOptions =
  | { readonly kind: 'run'; readonly options: DemoOptions }
  | { readonly kind: 'help' }
  | { readonly kind: 'invalid'; readonly problem: Problem };

export const USAGE = `usage: kornak demo [--script "WORDS"] [--dir DIR] [--keep] [--members N]

Starts three etcd members and three agents, each with its own PostgreSQL, and shows how they fail over.
It prints the address of the web dashboard, with a login that is valid for this run.
If HAProxy and PgBouncer are installed, they run in front of the cluster. In the last line, errors=N counts the
statements that failed for a client of the printed connection string.

  --script "WORDS"  actions to run, such as "wait 5; kill-leader; wait 10; restore; wait 10; quit"
                    kill-leader kill-postgres kill-agent freeze-leader switchover back-up drop-table restore
                    drop-index upgrade wait SECONDS quit
                    drop-index slows a query down in the background, and the load history names it within 45 s
                    back-up needs pgBackRest. restore brings back killed or frozen members, and a dropped table
                    upgrade needs two major versions of PostgreSQL, and makes a new cluster start on the older one
  --dir DIR         directory for data and logs (default: a temporary directory)
  --keep            keep the directory; a later run with the same directory resumes the cluster
  --members N       number of PostgreSQL members, 1 to 5 (default: 3)

Exit status: 0 recovered and nothing lost, 1 not recovered, 2 acknowledged rows lost, 3 could not start.`;

const MEMBERS_MAX = 5;

export function readOptions(argv: readonly string[]): ReadOptions {
  const parsed = parse(argv);
  if (parsed.kind === 'failed')
    return { kind: 'invalid', problem: DEMO_ERRORS.invalidArguments({ detail: parsed.why }) };
  const { dir, keep = false, script, members = '3', help = false } = parsed.value;
  if (help) return { kind: 'help' };
  const memberCount = /^\d$/.test(members) ? Number(members) : 0;
  if (memberCount < 1 || memberCount > MEMBERS_MAX) {
    return { kind: 'invalid', problem: DEMO_ERRORS.invalidMemberCount({ max: MEMBERS_MAX, value: members }) };
  }
  if (dir === '') return { kind: 'invalid', problem: DEMO_ERRORS.emptyDirectoryOption() };
  if (script === undefined) return { kind: 'run', options: { dir, keep, script, memberCount } };
  const words = parseScript(script);
  if (words.kind === 'invalid') return words;
  return { kind: 'run', options: { dir, keep, script: words.actions, memberCount } };
}

function parse(argv: readonly string[]) {
  try {
    const { values } = parseArgs({
      args: [...argv],
      options: {
        dir: { type: 'string' },
        keep: { type: 'boolean' },
        script: { type: 'string' },
        members: { type: 'string' },
        help: { type: 'boolean', short: 'h' },
        // Used by the launcher to confirm package installation. Ignored here.
        yes: { type: 'boolean' },
      },
    });
    return succeeded(values);
  } catch (error) {
    return failed(reasonOf(error));
  }
}
