// KN6xxx: etcd.

export const ETCD_ERRORS = {} as const;
