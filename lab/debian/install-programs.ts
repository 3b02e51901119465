// A program for .ci/install. It unpacks programs from other Debian releases, and with --release fills the lab's caches.
import { installedDrivers } from '../drivers/install.ts';
import { imageOf } from '../machines/images.ts';
import { linkCached } from './cache.ts';
import { newerPrograms, NEWEST_PROGRAMS } from './newer-programs.ts';
import { installNextPostgres, installPostgresql19 } from './postgresql.ts';

await installNextPostgres();
if (process.argv.includes('--release')) {
  await installPostgresql19();
  await newerPrograms(13);
  await linkCached(await newerPrograms(14), NEWEST_PROGRAMS);
  await imageOf(12);
  await imageOf(13);
  await installedDrivers();
}
