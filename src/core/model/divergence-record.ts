/** Why a member discards WAL or its entire data directory. */
export type DivergenceCause = 'rewind' | 'reclone' | 'reinitialize';

export interface TouchedRelation {
  /** SCHEMA.NAME with its database, or DATABASE/RELFILENODE numbers where no name could be found. */
  readonly name: string;
  readonly records: number;
}

/** Describes the data that a member discards, and is written first. Positions are in PostgreSQL's text format. */
export interface DivergenceRecord {
  readonly id: string;
  readonly member: string;
  readonly systemId: string;
  /** Wall time. */
  readonly at: string;
  readonly cause: DivergenceCause;
  /** One sentence for the operator. */
  readonly reason: string;
  readonly verdict: 'none' | 'diverged';
  /** The histories agree, but this member may have WAL beyond the end of the leader's. That WAL is not saved. */
  readonly mayBeAhead?: true;
  /** The leader should have had this WAL, so the record is held whatever `kornak.divergence` says. */
  readonly isProtected?: true;
  readonly leader: { readonly member: string; readonly timeline: number };
  readonly timeline: number;
  /** Where the two histories diverge; null if they have nothing in common or do not diverge. */
  readonly fork: { readonly timeline: number; readonly lsn: string } | null;
  readonly end: string;
  /** WAL between fork and end. */
  readonly bytes: number;
  /**
   * Some of this WAL may have been acknowledged to clients, because the new leader was not required to have it. A value of false
   * does not account for forced or manual failovers, or for sessions that do not wait for a standby.
   */
  readonly mayBeAcknowledged: boolean;
  readonly transactions: { readonly committed: number; readonly aborted: number } | null;
  readonly relations: readonly TouchedRelation[];
  /** Further details, or the reason why the counts are missing. */
  readonly notes: readonly string[];
  /** Copy of the WAL; null: not kept. */
  readonly kept: { readonly directory: string; readonly files: readonly string[]; readonly bytes: number } | null;
  /** The path of a data directory that was moved aside. */
  readonly setAside: string | null;
  /** held: the data is kept in place until an operator discards the record. discarded: the saved data has been deleted. */
  readonly state: 'recorded' | 'held' | 'discarded';
}
