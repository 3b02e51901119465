import type { SqlStatus } from './local-postgres.ts';

/** Patroni's `replication_state`; undefined for a primary, and for a standby without a source of WAL. */
export function replicationStateOf(sql: SqlStatus | undefined): string | undefined {
  if (sql?.kind !== 'standby') return undefined;
  if (sql.receiver?.status === 'streaming') return 'streaming';
  return sql.hasArchive === true ? 'in archive recovery' : undefined;
}
