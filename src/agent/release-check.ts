// Kornak runs beside the previous release and beside Patroni. This refuses the members that are recognizably older.
import { type ApiClientOptions, withPath } from '../api/client.ts';
import type { Member } from '../core/model/cluster.ts';
import { AGENT_ERRORS } from '../errors/agent.ts';
import type { Log } from '../ports/log.ts';
import { Refusal } from '../system/refusal.ts';
import { httpGet } from './http-peers.ts';
import { logProblem } from './log/log-problem.ts';

export type OtherMember = Pick<Member, 'name' | 'data'>;

interface ReleaseCheck {
  readonly log: Log;
  readonly access?: ApiClientOptions;
  readonly isPostgresRunning: boolean;
}

const LIVENESS_MS = 3_000;
/** Up to 0.12, a member key names no release. Only 0.8 and older can be told apart, because they lack this capability. */
const CAPABILITY_OF_0_9 = 'keeps-backups';

/** Only warns if PostgreSQL is running here: without an agent, the guard would kill a primary. */
export async function refuseOldMembers(others: readonly OtherMember[], check: ReleaseCheck): Promise<void> {
  const old = others.filter(({ data }) => data.kornak?.can.includes(CAPABILITY_OF_0_9) === false);
  // The key of a stopped agent stays until its lease expires. A running server must not wait for these requests.
  const running = check.isPostgresRunning ? old : await answering(old, check.access);
  if (running.length === 0) return;
  const problem = AGENT_ERRORS.membersTooOld({ members: running.map(({ name }) => name).join(', ') });
  if (!check.isPostgresRunning) throw new Refusal(problem);
  logProblem(check.log, 'WARNING', problem);
}

async function answering(members: readonly OtherMember[], access?: ApiClientOptions): Promise<readonly OtherMember[]> {
  const answers = await Promise.all(
    members.map(({ data }) => httpGet(withPath(data.apiUrl ?? '', '/liveness') ?? '', LIVENESS_MS, access)),
  );
  return members.filter((_, index) => answers[index]?.kind === 'ok');
}
