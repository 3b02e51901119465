// What the clients saw, worked out from what was acknowledged when, and from what is there in the end.
import { type LedgerEntry, longestGap } from '../../src/lab/writer/ledger.ts';

export type Ack = Omit<LedgerEntry, 'sentMs'>;

export interface Story {
  /** In the order in which they came. */
  readonly acks: readonly Ack[];
  /** What the final primary has. */
  readonly present: ReadonlySet<number>;
  readonly struckMs: number;
  /** Who led when the fault fell. */
  readonly oldLeader: string;
  /** When it ran again, if it had been frozen. */
  readonly thawedMs: number | undefined;
}

export interface Verdict {
  readonly acknowledged: number;
  /** Acknowledged and absent, of all clients. */
  readonly lost: number;
  /** Longest gap between two acknowledgements to the racing client after the fault. */
  readonly outageMs: number;
  /** The same of those that survived: a client that goes on writing to the wrong primary has an outage, too. */
  readonly effectiveOutageMs: number;
  /** From the first acknowledgement of another member to the last of the old leader while that other went on. */
  readonly overlapMs: number;
  readonly afterThaw: { readonly acks: number; readonly lastMs: number } | undefined;
  readonly newLeader: string | undefined;
  /** The first of another member, or after the longest gap where the leader stayed: from the fault. */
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
    lost: acks.filter(({ id }) => !present.has(id)).length,
    outageMs: gap.gapMs,
    effectiveOutageMs: longestGap(surviving, struckMs).gapMs,
    overlapMs: overlapMs(since, oldLeader),
    afterThaw:
      thawedMs === undefined ? undefined : { acks: late.length, lastMs: (late.at(-1)?.atMs ?? thawedMs) - thawedMs },
    newLeader: since.find(({ member }) => member !== oldLeader)?.member,
    firstAckMs: (other?.atMs ?? gap.endedMs) - struckMs,
  };
}
