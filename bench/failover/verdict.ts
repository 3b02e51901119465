// Computes outage, loss and overlap from the clients' acknowledgements and the rows that survived.
import { type LedgerEntry, longestGap } from '../../src/local/writer/ledger.ts';
import { missingRows } from '../../src/local/writer/missing-rows.ts';

export type Ack = Omit<LedgerEntry, 'sentMs'>;

export interface Story {
  /** In order of arrival. */
  readonly acks: readonly Ack[];
  /** The rows on the final primary. */
  readonly present: ReadonlySet<number>;
  readonly struckMs: number;
  /** The leader at the time of the fault. */
  readonly oldLeader: string;
  /** When it was thawed, if it had been frozen. */
  readonly thawedMs: number | undefined;
}

export interface Verdict {
  readonly acknowledged: number;
  /** Rows that were acknowledged to any client and are missing. */
  readonly lost: number;
  /** Longest gap between two acknowledgements to the racing client after the fault. */
  readonly outageMs: number;
  /** The same, counting only rows that survived: writing to the wrong primary is an outage too. */
  readonly effectiveOutageMs: number;
  /** From the new primary's first acknowledgement to the old primary's last one while both were running. */
  readonly overlapMs: number;
  readonly afterThaw: { readonly acks: number; readonly lastMs: number } | undefined;
  readonly newLeader: string | undefined;
  /** Time from the fault to the new primary's first acknowledgement, or to the end of the longest gap if the leader stayed. */
  readonly firstAckMs: number | undefined;
}

function overlapMs(acks: readonly Ack[], oldLeader: string): number {
  const firstOther = acks.find(({ member }) => member !== oldLeader);
  if (firstOther === undefined) return 0;
  const lastOther = acks.findLast(({ member }) => member === firstOther.member);
  const lastOld = acks.findLast(({ member, atMs }) => member === oldLeader && atMs < (lastOther?.atMs ?? 0));
  return Math.max(0, (lastOld?.atMs ?? 0) - firstOther.atMs);
}

export function judge({ acks, present, struckMs, oldLeader, thawedMs }: Story): Verdict {
  const since = acks.filter(({ atMs }) => atMs >= struckMs);
  const racing = acks.filter(({ by }) => by === 'racing');
  const gap = longestGap(
    racing.map(({ atMs }) => atMs),
    struckMs,
  );
  const surviving = racing.filter(({ id }) => present.has(id)).map(({ atMs }) => atMs);
  const other = since.find(({ member, by }) => member !== oldLeader && by === 'racing');
  const late =
    thawedMs === undefined ? [] : since.filter(({ member, atMs }) => member === oldLeader && atMs >= thawedMs);
  return {
    acknowledged: acks.length,
    lost: missingRows(
      acks.map(({ id }) => id),
      present,
    ).length,
    outageMs: gap.gapMs,
    effectiveOutageMs: longestGap(surviving, struckMs).gapMs,
    overlapMs: overlapMs(since, oldLeader),
    afterThaw:
      thawedMs === undefined ? undefined : { acks: late.length, lastMs: (late.at(-1)?.atMs ?? thawedMs) - thawedMs },
    newLeader: since.find(({ member }) => member !== oldLeader)?.member,
    firstAckMs: (other?.atMs ?? gap.endedMs) - struckMs,
  };
}
