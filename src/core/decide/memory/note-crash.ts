import { revised } from '../../model/changed.ts';
import type { Memory } from '../../model/memory.ts';
import type { Observation } from '../../model/observation.ts';
import { known } from '../../model/seen.ts';

/** Remembers the facts about a primary that are needed after it has crashed. */
export function noteCrash(mem: Memory, { postgres, nowMs }: Observation): Memory {
  const sql = known(postgres.sql);
  return revised(mem, {
    goneMs: postgres.postmaster === undefined ? (mem.goneMs ?? nowMs) : undefined,
    synchronousCommit: sql?.kind === 'primary' ? sql.sync.synchronousCommit : mem.synchronousCommit,
  });
}
