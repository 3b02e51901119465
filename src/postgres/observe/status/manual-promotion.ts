import { join } from 'node:path';
import type { LocalPostgres } from '../../../core/model/local-postgres.ts';
import { isWorkAdvancing } from '../../../core/model/long-work.ts';
import { shellCommand } from '../../../system/shell-quote.ts';
import type { PostgresOptions } from '../../access/base/options.ts';
import type { Binaries } from '../../access/programs/binaries.ts';

/** See `LocalPostgres.manualPromotion`. A copy that was never started has no state to promote. */
export function manualPromotionOf(
  { data, starting, work }: Pick<LocalPostgres, 'data' | 'starting' | 'work'>,
  binaries: Binaries | undefined,
  { clock, dataDir }: PostgresOptions,
): string | undefined {
  if (!starting || binaries === undefined || isWorkAdvancing(work, clock.bootMs())) return undefined;
  if (data.kind !== 'cluster' || !data.standbySignal || data.backupLabel === true) return undefined;
  return shellCommand(join(binaries.dir, 'pg_ctl'), 'promote', '-D', dataDir);
}
