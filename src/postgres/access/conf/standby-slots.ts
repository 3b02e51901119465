import { readdir } from 'node:fs/promises';
import { join } from 'node:path';
import type { ServerSettings } from '../../../core/model/job.ts';
import { standbySlotsFor } from '../../../core/slots/standby-slots.ts';
import { hasParameter } from './newer-parameters.ts';
import type { OwnParameters } from './postgresql-conf.ts';

export const STANDBY_SLOTS = 'synchronized_standby_slots';

/** The slots are read from the directory, because the server may be down. */
export async function standbySlotsParameters(
  dataDir: string,
  { standbySlots: mode, syncNames }: ServerSettings,
  majorVersion: number,
): Promise<OwnParameters> {
  if (mode === undefined || !hasParameter(STANDBY_SLOTS, majorVersion)) return {};
  if (mode === 'override') return { overrides: [[STANDBY_SLOTS, standbySlotsFor(mode, syncNames ?? '', []).join()]] };
  if (syncNames === undefined) return {};
  const slots = standbySlotsFor(mode, syncNames, await readdir(join(dataDir, 'pg_replslot')));
  return { defaults: [[STANDBY_SLOTS, slots.join()]] };
}
