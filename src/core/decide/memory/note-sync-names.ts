import { type Memory, revised } from '../../model/memory.ts';
import type { Observation } from '../../model/observation.ts';
import { known } from '../../model/seen.ts';

/** Remembers synchronous_standby_names as the primary reports it under the current lease. Values from earlier terms are dropped. */
export function noteSyncNames(mem: Memory, { lease, postgres }: Observation): Memory {
  if (lease.kind !== 'held') return revised(mem, { syncNamesSeen: undefined });
  const sql = known(postgres.sql);
  return sql?.kind === 'primary' ? revised(mem, { syncNamesSeen: sql.sync.names }) : mem;
}
