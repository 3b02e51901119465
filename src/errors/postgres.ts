// KN5xxx: PostgreSQL and its data directory.
import { DATA_ERRORS } from './postgres/data.ts';
import { GENERAL_ERRORS } from './postgres/general.ts';
import { REPLICA_ERRORS } from './postgres/replica.ts';
import { SERVER_ERRORS } from './postgres/server.ts';

export const POSTGRES_ERRORS = { ...GENERAL_ERRORS, ...SERVER_ERRORS, ...DATA_ERRORS, ...REPLICA_ERRORS } as const;
