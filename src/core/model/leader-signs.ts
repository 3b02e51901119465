// How a voter knows that its leader lives (safety.md 4): what the leader says of itself, and what can be found out about it.
import type { Upstream } from './local-postgres.ts';

export type BeatState =
  /** It holds the reign, and renews. */
  | 'leads'
  /** It is about to stop or to restart PostgreSQL on purpose: what breaks off now is no failure. */
  | 'stopping'
  /** It is unfit to lead and may be unable to stop PostgreSQL: it asks the synchronous standbys to replace it. */
  | 'resigns'
  /** It does not renew now. */
  | 'withheld';

/** One line of a leader's heartbeat. */
export interface Beat {
  readonly term: number;
  readonly state: BeatState;
  /** It begins a renewal of its lease at least this often. */
  readonly renewMs: number;
}

/** refused: the other machine itself said that nobody listens, or cut the connection. silent: nobody answers, for whatever reason. */
export type LinkState = 'open' | 'refused' | 'silent';
export type PostgresSign = 'answers' | 'refused' | 'silent';

/** How old a lease's last renewal is, as far as the store's answers tell. */
export interface LeaseAge {
  /** Boot time at which the newest question was sent. */
  readonly askedMs: number;
  /** The last renewal is older than this. */
  readonly minAgeMs: number;
  readonly rearm?: Rearm | undefined;
}

/** A spell in which every answer showed the whole grant, as none does after a renewal: an election in the store gave it that. */
export interface Rearm {
  readonly grantedMs: number;
  readonly sinceMs: number;
  /** When less was first told again: the lease then looks as if just renewed, whether it was or not. */
  readonly endedMs?: number;
}

/** What was last heard of the leader. All times are of this member's boot clock. */
export interface LeaderSigns {
  readonly term: number;
  /** The last beat that says `leads`; undefined: there has been none of this reign. */
  readonly beat: { readonly atMs: number; readonly renewMs: number } | undefined;
  /** What the last beat of this reign said, whatever it was. */
  readonly said: BeatState | undefined;
  readonly link: LinkState;
  /** What came of the newest question that was begun after a beat was overdue. */
  readonly postgres: { readonly kind: PostgresSign; readonly askedMs: number } | undefined;
  /** When its PostgreSQL last answered such a probe. */
  readonly postgresAnsweredMs?: number | undefined;
  readonly lease: LeaseAge | undefined;
}

/** Whom to listen to, and where to ask about it. */
export interface LeaderToWatch {
  readonly name: string;
  readonly term: number;
  readonly leaseId: string;
  readonly apiUrl: string;
  readonly postgres: Upstream;
}
