/** Another member's agent has answered none of the leader's routine checks since some time. */
export interface AgentSilence {
  /** The time from the end of the first failed check to the end of the latest. */
  readonly forMs: number;
  /** Its host accepted the connection of every check. It would not while the agent restarts. */
  readonly isHung: boolean;
}
