// Checks data loss in asynchronous mode. A new primary may start at most `maximum_lag_on_failover` behind the old primary's
// last published position. The allowed loss is that lag plus the WAL written after the publication.
import type { KeyChange } from '../../../../lab/etcd/key-history.ts';

/** The changes of etcd keys during a round, oldest first. */
export interface StoreStory {
  readonly leader: readonly KeyChange[];
  readonly status: readonly KeyChange[];
  readonly history: readonly KeyChange[];
}

/** The point at which a timeline ended and the next one began. */
export interface Fork {
  readonly timeline: number;
  readonly forkLsn: bigint;
  /** The old primary's last published position before it lost the lock, if it published one in this round. */
  readonly publishedLsn: bigint | undefined;
}

/** An acknowledged row and its WAL position. */
export interface PlacedRow {
  readonly id: number;
  readonly timeline: number;
  readonly lsn: bigint;
}

export interface AsyncLoss {
  /** The WAL from a fork to the last acknowledged row after it. The largest value over all forks. */
  readonly lostBytes: number;
  /** The limit for that fork: `maximum_lag_on_failover` plus the WAL written after the publication. */
  readonly allowedLossBytes: number;
  /** One message for each primary that started further behind than allowed. */
  readonly beyond: readonly string[];
}

interface HistoryRow {
  readonly timeline: number;
  readonly lsn: bigint;
  readonly leader: string;
}

/** The end points of timeline `before`, which was current when the round began, and of later timelines. */
export function forksOf(story: StoreStory, before: number): readonly Fork[] {
  const seen = new Set<number>();
  return story.history.flatMap(({ revision, value }) =>
    rowsOf(value).flatMap(({ timeline, lsn, leader }): readonly Fork[] => {
      if (timeline < before || seen.has(timeline)) return [];
      seen.add(timeline);
      return [
        { timeline, forkLsn: lsn, publishedLsn: publishedBefore(story, takenAt(story.leader, leader, revision)) },
      ];
    }),
  );
}

export function asyncLoss(forks: readonly Fork[], lost: readonly PlacedRow[], maximumLag: number): AsyncLoss {
  const losses = forks.map((fork) => lossAt(fork, lost, maximumLag));
  const worst = losses.toSorted((a, b) => b.lostBytes - a.lostBytes)[0];
  return {
    lostBytes: worst?.lostBytes ?? 0,
    allowedLossBytes: worst?.allowedLossBytes ?? 0,
    beyond: forks.flatMap((fork) => beyond(fork, maximumLag)),
  };
}

function lossAt(
  { timeline, forkLsn, publishedLsn }: Fork,
  lost: readonly PlacedRow[],
  maximumLag: number,
): Omit<AsyncLoss, 'beyond'> {
  const last = lost
    .filter((row) => row.timeline === timeline && row.lsn > forkLsn)
    .reduce((latest, { lsn }) => (lsn > latest ? lsn : latest), forkLsn);
  const unpublished = publishedLsn === undefined || last < publishedLsn ? 0 : Number(last - publishedLsn);
  return { lostBytes: Number(last - forkLsn), allowedLossBytes: maximumLag + unpublished };
}

function beyond({ timeline, forkLsn, publishedLsn }: Fork, maximumLag: number): readonly string[] {
  const behind = publishedLsn === undefined ? 0 : Number(publishedLsn - forkLsn);
  if (behind <= maximumLag) return [];
  return [`timeline ${timeline} ended ${behind} bytes before its published position; the limit is ${maximumLag}`];
}

/** The revision at which the member acquired the lock that it held at `revision`, if that was in this round. */
function takenAt(changes: readonly KeyChange[], leader: string, revision: number): number | undefined {
  const last = changes.findLastIndex((change) => change.revision <= revision && change.value === leader);
  let taken: number | undefined;
  for (const change of changes.slice(0, last + 1).toReversed()) {
    if (change.value === leader) taken = change.revision;
    else if (change.value !== undefined) return taken;
  }
  return taken;
}

function publishedBefore({ status }: StoreStory, revision: number | undefined): bigint | undefined {
  if (revision === undefined) return undefined;
  const published = status.findLast((change) => change.revision < revision && change.value !== undefined)?.value;
  const optime = /"optime":\s*"?(\d+)/.exec(published ?? '')?.[1];
  return optime === undefined ? undefined : BigInt(optime);
}

function rowsOf(value: string | undefined): readonly HistoryRow[] {
  const rows: unknown = JSON.parse(value ?? '[]');
  if (!Array.isArray(rows)) return [];
  return rows.flatMap((row: unknown) => {
    if (!Array.isArray(row)) return [];
    const [timeline, lsn, , , leader] = row as readonly unknown[];
    return [{ timeline: Number(timeline), lsn: BigInt(Number(lsn)), leader: String(leader) }];
  });
}

/** Parses PostgreSQL's LSN format, such as `0/5000028`. */
export function lsnOf(text: string): bigint {
  const [high = '0', low = '0'] = text.split('/');
  return (BigInt(`0x${high}`) << 32n) + BigInt(`0x${low}`);
}
