// KN5xxx: PostgreSQL and its data directory.

export const POSTGRES_ERRORS = {} as const;
