// What a pass must know from the running server.
import type { LocalMember } from '../feature.ts';
import { selectRow } from '../query.ts';

export interface Layout {
  readonly pageBytes: number;
  readonly pagesPerFile: number;
  /** This version's directory in a tablespace. */
  readonly versionDir: string;
  readonly hasChecksums: boolean;
  /** After a crash or a clone, a torn page stays on disk until a checkpoint writes its repaired version. An idle server runs none. */
  readonly isSettled: boolean;
}

const SQL_MS = 5_000;
const LAYOUT = `select database_block_size as "pageBytes", blocks_per_segment as "pagesPerFile",
  format('PG_%s_%s', current_setting('server_version_num')::int / 10000, catalog_version_no) as "versionDir",
  current_setting('data_checksums') = 'on' as "hasChecksums",
  greatest(checkpoint_time, now() - 3 * current_setting('checkpoint_timeout')::interval) > pg_postmaster_start_time() as "isSettled"
  from pg_control_init(), pg_control_system(), pg_control_checkpoint()`;

export function readLayout(member: Pick<LocalMember, 'sql'>, task = 'the checksum pass'): Promise<Layout> {
  return member.sql({ timeoutMs: SQL_MS, task }, (query) => selectRow<Layout>(query, LAYOUT));
}
