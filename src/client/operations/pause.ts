// Turns maintenance mode, which disables automatic failover, on or off.
import type { ApiReply } from '../../api/client.ts';
import type { ClusterView, Member } from '../../core/model/cluster.ts';
import { decodeDynamicConfig } from '../../core/settings/dynamic-config.ts';
import { CTL_ERRORS } from '../../errors/ctl.ts';
import type { Problem } from '../../errors/problem.ts';
import { Refusal } from '../../system/refusal.ts';
import { callMember } from '../call-member.ts';
import type { Client, Observer } from '../client.ts';
import { leaderFirst, tryRead } from '../read-cluster.ts';
import { isMigrating } from '../../core/model/migration.ts';
import { MIGRATE_ERRORS } from '../../errors/features/migrate.ts';

export type PauseAction = 'pause' | 'resume';

export interface PausePlan {
  readonly cluster: string;
  readonly isPaused: boolean;
  /** Set if the cluster is already in that state. */
  readonly needless: Problem | undefined;
  /** The members to ask, in order. The first response is final. */
  readonly members: readonly Member[];
  /** How long a member may take to see the change. */
  readonly seenWithinMs: number;
}

export type PauseOutcome =
  | { readonly kind: 'accepted' }
  | { readonly kind: 'refused'; readonly member: string; readonly reply: ApiReply };

const CALL_MS = 10_000;
const POLL_MS = 1_000;

/** Throws Refusal for a resume during a migration. */
export function planPause(cluster: string, view: ClusterView, action: PauseAction): PausePlan {
  const { paused, loopWaitMs } = decodeDynamicConfig(view.config.raw ?? {}).config;
  const isPaused = action === 'pause';
  if (!isPaused && isMigrating(view)) throw new Refusal(MIGRATE_ERRORS.inProgress({ action }));
  const needless = paused === isPaused ? CTL_ERRORS[isPaused ? 'alreadyPaused' : 'notPaused']() : undefined;
  return { cluster, isPaused, needless, members: leaderFirst(view), seenWithinMs: loopWaitMs + POLL_MS };
}

/** Throws Refusal if no member answers. */
export async function runPause({ members, isPaused }: PausePlan, client: Client): Promise<PauseOutcome> {
  const body = { pause: isPaused ? true : null };
  let isCertain = true;
  for (const member of members) {
    const reply = await callMember(member, { method: 'PATCH', path: '/config', body, budgetMs: CALL_MS }, client);
    if (reply.kind === 'answered')
      return reply.status === 200 ? { kind: 'accepted' } : { kind: 'refused', member: member.name, reply };
    isCertain &&= reply.kind === 'unreachable' && reply.isUnsent === true;
  }
  throw new Refusal(isCertain ? CTL_ERRORS.noAccessibleMember() : CTL_ERRORS.requestUnconfirmed());
}

/** Returns the members that have not seen the change in time, or undefined if etcd is unreachable by then. */
export async function awaitPause(
  { cluster, isPaused, seenWithinMs }: PausePlan,
  client: Client,
  observer: Observer,
): Promise<readonly Member[] | undefined> {
  const endMs = observer.now().getTime() + seenWithinMs;
  for (;;) {
    const reading = await tryRead(cluster, client);
    const late =
      'why' in reading ? undefined : reading.view.members.filter(({ data }) => (data.pause === true) !== isPaused);
    if (late?.length === 0 || observer.now().getTime() >= endMs) return late;
    observer.progress('waiting for every member to see the change');
    await observer.sleep(POLL_MS);
  }
}
