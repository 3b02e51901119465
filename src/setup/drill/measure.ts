// Turns what the writer and the members recorded into the figures of one fault. It does no I/O.
import { failoverChain, lastRoleChange, type LinkName, type StoredEvent } from '../../core/explain/failover-chain.ts';
import type { WriterLog } from './writer.ts';

export interface Moment {
  /** Since the fault. */
  readonly afterMs: number;
  readonly text: string;
}

export interface Measurement {
  /** The longest time without a commit that was acknowledged and has survived. */
  readonly outageMs: number;
  readonly commits: number;
  /** Undefined if no primary could be asked. */
  readonly lost: number | undefined;
  /** Up to the end of the last slow gap. */
  readonly timeline: readonly Moment[];
}

export interface Recording extends WriterLog {
  /** Both are on the writer's clock. */
  readonly faultMs: number;
  readonly endMs: number;
  readonly surviving: ReadonlySet<number> | undefined;
  readonly moments: readonly Moment[];
}

/** A gap of this length is explained. */
export const SLOW_MS = 1_000;
/** How far another member's clock may be behind that of the host with the fault. */
const SKEW_MS = 500;

export function measure({ commits, sessions, faultMs, endMs, surviving, moments }: Recording): Measurement {
  const kept = commits.filter(({ n }) => surviving?.has(n) ?? true).map(({ atMs }) => atMs);
  const times = [kept.findLast((ms) => ms <= faultMs) ?? faultMs, ...kept.filter((ms) => ms > faultMs)];
  const gaps = times.map((fromMs, at) => ({ fromMs, toMs: times[at + 1] ?? endMs, isOpen: at === times.length - 1 }));
  const outageMs = gaps.reduce((longest, { fromMs, toMs }) => Math.max(longest, toMs - fromMs), 0);
  const explained = gaps.filter(({ fromMs, toMs }) => toMs - fromMs >= Math.min(outageMs, SLOW_MS));
  const at = (ms: number | undefined, text: string): readonly Moment[] =>
    ms === undefined ? [] : [{ afterMs: ms - faultMs, text }];
  const own = explained.flatMap(({ fromMs, toMs, isOpen }) => {
    const during = sessions.filter(({ atMs }) => atMs >= fromMs && atMs <= toMs);
    return [
      ...at(fromMs, 'commits stopped'),
      ...at(during.find(({ kind }) => kind === 'disconnected')?.atMs, "the writer's connection ended"),
      ...at(during.findLast(({ kind }) => kind === 'connected')?.atMs, 'the writer connected again'),
      ...at(isOpen ? undefined : toMs, 'commits resumed'),
    ];
  });
  const untilMs = (explained.at(-1)?.toMs ?? endMs) - faultMs;
  const timeline = [...own, ...moments.filter(({ afterMs }) => afterMs >= -SKEW_MS && afterMs <= untilMs + SKEW_MS)]
    .map(({ afterMs, text }) => ({ afterMs: Math.max(0, afterMs), text }))
    .toSorted((a, b) => a.afterMs - b.afterMs);
  return { outageMs, commits: commits.length, lost: surviving && commits.length - kept.length, timeline };
}

const LINK_TEXTS: Readonly<Partial<Record<LinkName, string>>> = {
  suspected: 'detected the failure',
  'key gone': 'saw that the leader lock was free',
  'key taken': 'won the election',
  writable: 'was promoted',
};
const EVENT_TEXTS: Readonly<Record<string, string>> = {
  'switchover.started': 'began to stop PostgreSQL',
  'postgres.crashed': 'detected the crash',
  'postgres.started': 'started PostgreSQL',
  'sync.changed': 'changed the synchronous standbys',
};

/** What the members did after a fault. `leader` is the leader at the end. */
export function memberMoments(
  events: readonly StoredEvent[],
  faultWallMs: number,
  leader: string | undefined,
): readonly Moment[] {
  const recent = events.filter(({ wallMs }) => wallMs >= faultWallMs - SKEW_MS);
  const change = recent.some(({ kind }) => kind === 'postgres.promoted') ? lastRoleChange(recent, leader) : undefined;
  const links = change === undefined ? [] : failoverChain(change).links;
  return [
    ...links.map((link) => ({ ...link, text: LINK_TEXTS[link.name] })),
    ...recent.map((event) => ({ ...event, text: EVENT_TEXTS[event.kind] })),
  ].flatMap(({ wallMs, member, text }) =>
    text === undefined ? [] : [{ afterMs: wallMs - faultWallMs, text: `${member} ${text}` }],
  );
}
