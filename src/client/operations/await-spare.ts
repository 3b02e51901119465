// Delays the stop of a synchronous standby until its replacement has caught up, because commits would wait for that replacement.
import { leaderMember } from '../../core/layout/decode-cluster.ts';
import { needsStandby } from '../../core/model/alone.ts';
import type { ClusterView, Member } from '../../core/model/cluster.ts';
import { isNeverSync } from '../../core/model/sync-tags.ts';
import { sizeText } from '../../core/model/units.ts';
import type { DynamicConfig } from '../../core/settings/dynamic-config.ts';
import { CTL_ERRORS } from '../../errors/ctl.ts';
import { Refusal } from '../../system/refusal.ts';
import type { Client, Observer } from '../client.ts';
import { probeMember } from '../members/probe.ts';

interface Lag {
  readonly name: string;
  /** The WAL that the standby has yet to receive. */
  readonly bytes: number;
  /** False until it has caught up once on this connection. */
  readonly isStreaming: boolean;
}

/** A standby that lacks more WAL than this is not ready to become synchronous. */
export const NEAR_BYTES = 16 * 2 ** 20;
const WAIT_MS = 30_000;
const PACE_MS = 1_000;
const ASK = { budgetMs: 2_000 };

/** Returns once the members in `stopping` can stop without delaying commits. Throws Refusal if the replacement stays behind. */
export async function awaitSpare(
  stopping: readonly Member[],
  view: ClusterView,
  client: Pick<Client, 'callApi'>,
  observer: Observer,
): Promise<void> {
  const leader = leaderMember(view);
  const config = view.config.value;
  if (leader === undefined || config === undefined || config.synchronousMode === 'off') return;
  const names = stopping.map(({ name }) => name).filter((name) => name !== leader.name);
  if (names.length === 0) return;
  const endMs = observer.now().getTime() + WAIT_MS;
  for (; ; await observer.sleep(PACE_MS)) {
    const spare = lateSpare(await readLags(leader, view, client), names, config);
    if (spare === undefined) return;
    const facts = { names: names.join(', '), spare: spare.name, lag: sizeText(spare.bytes) };
    if (observer.now().getTime() >= endMs) throw new Refusal(CTL_ERRORS.spareBehind(facts));
    observer.progress(`waiting for ${facts.spare}, which must replace ${facts.names} and is ${facts.lag} behind`);
  }
}

/** The standby that would delay commits. There is none if commits are delayed already, because the stop may be the repair. */
function lateSpare(lags: readonly Lag[], stopping: readonly string[], config: DynamicConfig): Lag | undefined {
  const limit = config.maximumLagOnSyncnodeBytes > 0 ? config.maximumLagOnSyncnodeBytes : Infinity;
  // A leader that needs no standby does without the others.
  const awaited = lags.filter(({ isStreaming, bytes }) => needsStandby(config) || (isStreaming && bytes <= limit));
  const lateAmong = (standbys: readonly Lag[]): Lag | undefined =>
    standbys
      .toSorted((a, b) => a.bytes - b.bytes)
      .slice(0, config.synchronousNodeCount)
      .find(({ bytes }) => bytes > NEAR_BYTES);
  return lateAmong(awaited) === undefined
    ? lateAmong(awaited.filter(({ name }) => !stopping.includes(name)))
    : undefined;
}

/** Covers the standbys that answer, and that commits may wait for. The leader is asked first, so that new WAL does not count as lag. */
async function readLags(leader: Member, view: ClusterView, client: Pick<Client, 'callApi'>): Promise<readonly Lag[]> {
  const { lsn, senders = [] } = (await probeMember(leader, client, ASK)).status ?? {};
  if (lsn === undefined) return [];
  const states = new Map(senders.map(({ name, state }) => [name, state]));
  const standbys = view.members.filter(({ name }) => states.has(name));
  const probes = await Promise.all(standbys.map((member) => probeMember(member, client, ASK)));
  return probes.flatMap(({ name, status }) =>
    status?.receivedLsn === undefined || isNeverSync(status.tags)
      ? []
      : [{ name, bytes: Number(lsn - status.receivedLsn), isStreaming: states.get(name) === 'streaming' }],
  );
}
