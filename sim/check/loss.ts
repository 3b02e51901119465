import { commonLsn, contains, cutAt, type WalEnd, walEndToText } from '../database/wal.ts';
import type { PgHost } from '../database/world.ts';
import type { Term } from './ledger.ts';

/** Clocks may run a twelfth fast. */
const CLOCK_ERROR = 1 / 12;

/** The facts needed to check a promotion in asynchronous mode. */
export interface Promotion {
  readonly host: PgHost;
  readonly from: WalEnd;
  readonly term: Term;
  readonly previous: Term | undefined;
  /** When the promoting agent started. */
  readonly agentStartedAtMs: number;
  /** The previous leader is running as a standby. */
  readonly isPreviousBack: boolean;
  readonly nowMs: number;
}

/**
 * Checks I3 in asynchronous mode. A failover loses at most `maximum_lag_on_failover` plus the WAL written after the
 * leader's last published position. A switchover for which the leader stopped loses nothing. After a total outage, the
 * first member to return may skip waiting for the last leader only if nothing is lost.
 */
export class LossCheck {
  private published: WalEnd | undefined;
  /** The last acknowledged commit of the current term, or else of an earlier one. */
  private newest: WalEnd | undefined;
  private newestAtMs = 0;
  private newestBy: string | undefined;
  /** The term that ended in a switchover to a candidate known to have all WAL. */
  handedOver: number | undefined;
  private readonly maximumLagBytes: number;
  private readonly primaryStartTimeoutMs: number;

  constructor(options: { readonly maximumLagBytes: number; readonly primaryStartTimeoutMs: number }) {
    this.maximumLagBytes = options.maximumLagBytes;
    this.primaryStartTimeoutMs = options.primaryStartTimeoutMs;
  }

  /** The leader has published its WAL position. */
  reported(host: PgHost | undefined, lsn: number): void {
    const log = host?.disk.files?.log;
    if (log !== undefined) this.published = { branch: log.branch, lsn: Math.min(lsn, log.lsn) };
  }

  acknowledged(host: PgHost, at: WalEnd, nowMs: number): void {
    this.newest = at;
    this.newestBy = host.name;
    this.newestAtMs = nowMs;
  }

  /** Records a promotion that no lag limit applies to. The WAL that it lacks is not counted against later promotions. */
  gaveUp(from: WalEnd): void {
    if (this.published !== undefined) this.published = cutAt(this.published, commonLsn(from, this.published));
  }

  /** A restore has replaced the data. */
  forget(): void {
    this.published = undefined;
    this.newest = undefined;
  }

  /** Returns what is wrong with a promotion, or undefined. */
  judge(promotion: Promotion): string | undefined {
    const why = this.tooMuch(promotion) ?? this.tooSoon(promotion) ?? this.atHandOver(promotion);
    this.newest = undefined;
    return why;
  }

  private tooMuch({ host, from, term }: Promotion): string | undefined {
    const { published } = this;
    if (published === undefined || term.isOrdered) return undefined;
    const lost = published.lsn - commonLsn(from, published);
    if (lost <= this.maximumLagBytes) return undefined;
    return `${host.name} was promoted at ${walEndToText(from)} without the last ${lost} bytes up to ${walEndToText(published)}, which was published`;
  }

  private tooSoon({
    host,
    from,
    term,
    previous,
    agentStartedAtMs,
    isPreviousBack,
    nowMs,
  }: Promotion): string | undefined {
    const { newest } = this;
    if (newest === undefined || previous?.endedAtMs === undefined || term.isOrdered || isPreviousBack) return undefined;
    if (previous.name === host.name || !this.isNew(host, agentStartedAtMs, previous.endedAtMs)) return undefined;
    // A member that held the lock but acknowledged no commit need not be waited for.
    if (previous.name !== this.newestBy) return undefined;
    // Not a total outage: maximum_lag_on_failover alone applies.
    if (previous.hasResigned === true) return undefined;
    if (nowMs - agentStartedAtMs >= this.primaryStartTimeoutMs / (1 + CLOCK_ERROR) || contains(from, newest))
      return undefined;
    return `${host.name}, back after an outage, was promoted at ${walEndToText(from)} without waiting for ${previous.name}, which was the last leader and has the commit at ${walEndToText(newest)}`;
  }

  /** The member missed the last term: its agent started after the term ended, or its machine after the last commit. */
  private isNew(host: PgHost, agentStartedAtMs: number, endedAtMs: number): boolean {
    return agentStartedAtMs > endedAtMs || host.machine.upSinceMs > this.newestAtMs;
  }

  private atHandOver({ host, from, term, previous }: Promotion): string | undefined {
    const { newest } = this;
    if (newest === undefined || !term.isOrdered || previous?.term !== this.handedOver || contains(from, newest))
      return undefined;
    return `${host.name} was promoted in a switchover at ${walEndToText(from)} without the commit at ${walEndToText(newest)}`;
  }
}
