// KN7xxx: leadership, failover and replication.

export const HA_ERRORS = {} as const;
