// A service manager may protect the agent from the out-of-memory killer. If PostgreSQL inherited that, a runaway query would make
// the kernel kill other programs, such as etcd and sshd.
import { readFileSync, writeFileSync } from 'node:fs';

const OWN_SCORE = '/proc/self/oom_score_adj';

/** False if the user has set PG_OOM_ADJUST_FILE, and so wants the postmaster itself to stay protected. */
export function mustResetOomScore(env: Readonly<NodeJS.ProcessEnv>): boolean {
  try {
    return env['PG_OOM_ADJUST_FILE'] === undefined && Number(readFileSync(OWN_SCORE, 'utf8')) < 0;
  } catch {
    return false;
  }
}

/** With these, each child of the postmaster resets its own score, even one that was forked before `resetOomScore`. */
export const OOM_VARIABLES = { PG_OOM_ADJUST_FILE: OWN_SCORE, PG_OOM_ADJUST_VALUE: '0' } as const;

export function resetOomScore(pid: number | undefined): void {
  try {
    if (pid !== undefined) writeFileSync(`/proc/${pid}/oom_score_adj`, '0');
  } catch {
    // The postmaster has already exited, which its start reports.
  }
}
