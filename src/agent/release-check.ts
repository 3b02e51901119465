// Kornak runs beside the previous release and beside Patroni. This refuses the members that are older.
import { type ApiClientOptions, withPath } from '../api/client.ts';
import type { Member } from '../core/model/cluster.ts';
import { AGENT_ERRORS } from '../errors/agent.ts';
import type { Problem } from '../errors/problem.ts';
import type { Log } from '../ports/log.ts';
import { Refusal } from '../system/refusal.ts';
import { httpGet } from './http-get.ts';
import { logProblem } from './log/log-problem.ts';

export type OtherMember = Pick<Member, 'name' | 'data'>;

interface ReleaseCheck {
  readonly log: Log;
  readonly access?: ApiClientOptions;
  readonly isPostgresRunning: boolean;
  readonly readAgain: () => Promise<readonly OtherMember[]>;
  readonly sleep: (ms: number) => Promise<void>;
}

const LIVENESS_MS = 3_000;
/** An updated agent answers requests shortly before it replaces the key of its predecessor. */
const REPLACED_WITHIN_MS = 5_000;

/** Only warns if PostgreSQL is running here: without an agent, the guard would kill a primary. */
export async function refuseOldMembers(others: readonly OtherMember[], check: ReleaseCheck): Promise<void> {
  const old = others.filter(isOld);
  if (old.length === 0) return;
  if (check.isPostgresRunning) return logProblem(check.log, 'WARNING', problemWith(old));
  // The key of a stopped agent stays until its lease expires.
  const running = await answering(old, check.access);
  if (running.length === 0) return;
  await check.sleep(REPLACED_WITHIN_MS);
  const stillOld = (await check.readAgain()).filter(isOld);
  const confirmed = running.filter(({ name }) => stillOld.some((member) => member.name === name));
  if (confirmed.length > 0) throw new Refusal(problemWith(confirmed));
}

/** Kornak has published its release since 0.13.0. Patroni's key has no `kornak` field. */
function isOld({ data: { kornak } }: OtherMember): boolean {
  return kornak !== undefined && kornak.release === undefined;
}

function problemWith(members: readonly OtherMember[]): Problem {
  return AGENT_ERRORS.membersTooOld({ members: members.map(({ name }) => name).join(', ') });
}

async function answering(members: readonly OtherMember[], access?: ApiClientOptions): Promise<readonly OtherMember[]> {
  const answers = await Promise.all(
    members.map(({ data }) => httpGet(withPath(data.apiUrl ?? '', '/liveness') ?? '', LIVENESS_MS, access)),
  );
  return members.filter((_, index) => answers[index]?.kind === 'ok');
}
