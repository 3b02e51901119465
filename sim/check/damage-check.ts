import type { PgHost } from '../database/world.ts';
import type { ClusterFiles } from '../database/disk.ts';
import { contains, type WalEnd, walEndToText } from '../database/wal.ts';

interface Damage {
  readonly host: PgHost;
  readonly files: ClusterFiles;
  /** The end of the WAL before the damage. */
  readonly flushed: WalEnd;
  /** It was the primary, and lost a record that a standby has. */
  readonly wentBackwards: boolean;
}

/**
 * Checks I11: with one damaged member, no acknowledged commit that another member holds is discarded without an operator.
 * `sim/fault/damaged-wal.ts` has the assumptions.
 */
export class DamageCheck {
  private damage: Damage | undefined;
  private readonly fail: (text: string) => void;
  /** Set where the damage is beyond an election's means, so that only holding the diverged data can save these commits. */
  private atRisk: WalEnd | undefined;
  private readonly protectedBy = new Set<PgHost>();

  constructor(fail: (text: string) => void) {
    this.fail = fail;
  }

  note(damage: Damage, atRisk?: WalEnd): void {
    this.damage = damage;
    this.atRisk = atRisk;
    this.protectedBy.clear();
  }

  /** /sync cannot know about the damage, so I6 counts the WAL that the member had flushed. */
  hadFlushed(host: PgHost, commit: WalEnd): boolean {
    return this.damage?.host === host && contains(this.damage.flushed, commit);
  }

  /**
   * Whether a member confirmed WAL that the damaged winner has lost, up to this commit or beyond.
   * PostgreSQL keeps such a position, so what-can-be-lost.md lists these commits as unprotected.
   */
  mayBeWronglyConfirmed(host: PgHost, commit: WalEnd): boolean {
    if (this.atRisk === undefined || this.damage?.host !== host) return false;
    return commit.lsn <= Math.min(this.damage.flushed.lsn, host.server?.sync.confirmedAheadLsn ?? 0);
  }

  /** The invariant that a primary without this commit violates. */
  invariantFor(commit: WalEnd): string {
    return this.damage !== undefined && contains(this.damage.flushed, commit) ? 'I11' : 'I2';
  }

  mustBeCloned({ disk }: PgHost): boolean {
    return this.damage?.wentBackwards === true && this.damage.files === disk.files;
  }

  rejoins(host: PgHost): void {
    if (this.mustBeCloned(host)) this.fail(`${host.name} rejoins with pages that may be newer than its WAL`);
  }

  protects(host: PgHost): void {
    if (this.damage === undefined) this.fail(`${host.name} holds its data for an operator although no WAL was damaged`);
    this.protectedBy.add(host);
  }

  discards(host: PgHost, at: WalEnd): void {
    if (this.atRisk !== undefined && contains(at, this.atRisk) && !this.protectedBy.has(host))
      this.fail(`${host.name} discards the confirmed WAL at ${walEndToText(this.atRisk)} without an operator`);
  }
}
