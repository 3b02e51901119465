import { readdir } from 'node:fs/promises';
import { join } from 'node:path';
import type { ServerSettings } from '../../../core/model/job.ts';
import { standbySlotsFor } from '../../../core/slots/standby-slots.ts';
import type { ConfText } from './postgresql-conf.ts';

const SINCE_VERSION = 17;

/** The default of `synchronized_standby_slots`. The slots are read from the directory, because the server may be down. */
export async function standbySlotsDefault(
  dataDir: string,
  { managesStandbySlots, syncNames }: ServerSettings,
  majorVersion: number,
): Promise<ConfText['parameters']> {
  if (managesStandbySlots !== true || syncNames === undefined || majorVersion < SINCE_VERSION) return [];
  const slots = standbySlotsFor(syncNames, await readdir(join(dataDir, 'pg_replslot')));
  return [['synchronized_standby_slots', slots.join()]];
}

/** A generated postgresql.conf as it would be for this version. The default precedes the include, and a user's value follows it. */
export function withoutUnknownDefault(conf: string, majorVersion: number): string {
  return majorVersion < SINCE_VERSION ? conf.replace(/^synchronized_standby_slots = .*(?=\ninclude )/m, '') : conf;
}
