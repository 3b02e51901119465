/** The state of the local PostgreSQL. */
export type ServerSituation =
  | 'primary'
  | 'standby'
  /** It runs, does not answer, and is known to be coming up. */
  | 'starting'
  /** It runs and does not answer. */
  | 'silent'
  | 'down'
  | 'empty'
  | 'unfinished'
  | 'foreign'
  | 'unreadable';

/** The cluster mode, which limits what the agent does by itself. */
export type ModeSituation = 'automatic' | 'standby cluster' | 'paused';

/** Who the leader is, as far as this agent knows. */
export type LeadSituation =
  /** This agent, with a lease whose deadline has not passed. */
  | 'held'
  /** The leader key names this member, but this agent holds no lease. */
  | 'named'
  | 'other'
  | 'nobody'
  /** etcd is unreachable, and no lease is held. */
  | 'unknown';

/** One cell of the table of decisions. Every observation falls into exactly one. */
export interface Situation {
  readonly mode: ModeSituation;
  readonly server: ServerSituation;
  readonly lead: LeadSituation;
}

export function situationToText({ mode, server, lead }: Situation): string {
  return `${mode}, ${server}, ${lead}`;
}
