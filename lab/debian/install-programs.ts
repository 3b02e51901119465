// A program for .ci/install. It unpacks programs from other Debian releases, and with --release fills the lab's caches.
import { installApplications } from '../applications/install.ts';
import { installedDrivers } from '../drivers/install.ts';
import { compilePgx } from '../drivers/programs.ts';
import { systemOf } from '../machines/machines.ts';
import { linkCached } from './cache.ts';
import { newerPrograms, NEWEST_PROGRAMS } from './newer-programs.ts';
import { installNextPostgres, installPostgresql19 } from './postgresql.ts';

await installNextPostgres();
if (process.argv.includes('--release')) {
  await installPostgresql19();
  await newerPrograms(13);
  await linkCached(await newerPrograms(14), NEWEST_PROGRAMS);
  for (const debian of [12, 13] as const) await systemOf('pg1', { debian, cloud: true, bare: ['pg1'] });
  await systemOf('pg1', { debian: 13, cloud: true, ubuntu: true, bare: ['pg1'] });
  await systemOf('pg1', { debian: 12, cloud: true, guest: 'pg1' });
  await installedDrivers();
  await compilePgx();
  await installApplications();
}
