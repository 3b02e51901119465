// Stops every member for a restore, and waits until no primary can be running.
import { withPath } from '../../../api/client.ts';
import type { ClusterView } from '../../../core/model/cluster.ts';
import { RESTORE_ERRORS } from '../../../errors/features/restore.ts';
import { serverProcesses } from '../../../postgres/control/kill-server.ts';
import { poll } from '../../../system/deadline.ts';
import { Refusal } from '../../../system/refusal.ts';
import { type Host, within } from '../host.ts';
import { assertOwnRun, readView, requestStop, reserveTimeline } from './cluster-keys.ts';

const POLL_MS = 50;
const STOP_MS = 900_000;
const ASK_MS = 2_000;
/** For a last leader that did not record the length of its lease. */
const DEFAULT_TTL_MS = 30_000;
/** The rule by which an agent keeps PostgreSQL stopped, with no job running. */
const STAYS_DOWN = 'Q30';

/** Returns the highest timeline number that is in use. The next one is reserved for the restore. */
export async function stopCluster(host: Host, id: string, highestKnown: number): Promise<number> {
  const { clock } = host.context;
  await requestStop(host, id);
  let reason = 'etcd is unreachable';
  let vacancy = { term: -1, sinceMs: 0 };
  const attempt = async (): Promise<number | undefined> => {
    const view = await readView(host);
    if (view === undefined) return undefined;
    assertOwnRun(view, id);
    if (view.leader !== undefined || vacancy.term !== view.term.revision)
      vacancy = { term: view.term.revision, sinceMs: clock.bootMs() };
    const obstacle =
      whyRunning(host, view) ?? (await whyLastLeaderMayRun(host, view, clock.bootMs() - vacancy.sinceMs));
    reason = obstacle ?? reason;
    if (obstacle !== undefined) return undefined;
    const above = Math.max(highestKnown, highestTimelineIn(view));
    return (await reserveTimeline(host, id, view, above)) ? above : undefined;
  };
  const above = await poll(attempt, POLL_MS, within(host, STOP_MS));
  if (above === undefined) throw new Refusal(RESTORE_ERRORS.clusterDidNotStop({ reason }));
  return above;
}

export function isStoppedHere({ member, dataDir }: Host): boolean {
  return member.status()?.rule === STAYS_DOWN && serverProcesses(dataDir, undefined).length === 0;
}

function whyRunning(host: Host, view: ClusterView): string | undefined {
  if (view.leader !== undefined) return `${view.leader.name} still holds the leader lock`;
  const unguarded = view.unguarded[0]?.name;
  if (unguarded !== undefined) return `${unguarded} may still be running as an unguarded primary`;
  return isStoppedHere(host) ? undefined : `PostgreSQL or a job is still running on ${host.context.name}`;
}

/** A leader that has not reported its stop runs until its lease deadline, or for as long as failsafe mode lets it. */
async function whyLastLeaderMayRun(
  { context }: Host,
  view: ClusterView,
  vacantMs: number,
): Promise<string | undefined> {
  const last = view.term.value;
  if (last === undefined || last.name === context.name) return undefined;
  if (view.members.some(({ name, data }) => name === last.name && data.state === 'stopped')) return undefined;
  if (vacantMs < (last.grantedTtlMs ?? DEFAULT_TTL_MS)) return `the lease of ${last.name} may not have expired`;
  const url = withPath(view.failsafe.value?.[last.name] ?? '', '/primary');
  const reply = url === undefined ? undefined : await context.callApi({ method: 'GET', url, budgetMs: ASK_MS });
  return reply?.kind === 'answered' && reply.status === 200 ? `${last.name} is running in failsafe mode` : undefined;
}

function highestTimelineIn({ term, last, members, history }: ClusterView): number {
  return Math.max(
    term.value?.timeline ?? 0,
    last.value?.timeline ?? 0,
    ...members.map(({ data }) => data.timeline ?? 0),
    ...(history.value ?? []).map(({ timeline }) => timeline + 1),
  );
}
