// The known faults of the pgBackRest and the PgBouncer on a member's host.
import { readdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { gunzipSync } from 'node:zlib';
import { repositoriesOf } from '../../../config/features/backup.ts';
import { featureSettingsOf, type FeatureSources } from '../../../config/features/feature-settings.ts';
import { directoryVersion } from '../../../postgres/access/data/data-directory.ts';
import type { Deadline } from '../../../system/deadline.ts';
import { askProgram } from '../../../system/run-program.ts';
import { readIfPresent } from '../../../system/write-file.ts';
import type { LocalMember } from '../../feature.ts';
import { knownFaults } from '../known-faults.ts';
import { fromDisk } from './from-disk.ts';

const SETUP_PGBOUNCER = {
  program: '/usr/sbin/pgbouncer',
  processes: '/sys/fs/cgroup/system.slice/kornak-pgbouncer.service/cgroup.procs',
  documents: '/usr/share/doc/pgbouncer',
};

/** PgBouncer counts only if it runs in the unit that `kornakctl setup` installs. A program that does not answer is left out. */
export async function programFaults(
  sources: FeatureSources,
  { dataDir, runAs }: Pick<LocalMember, 'dataDir' | 'runAs'>,
  deadline: Deadline,
  pool = SETUP_PGBOUNCER,
): Promise<readonly string[]> {
  const backup = featureSettingsOf(sources, 'backup');
  const repositories = 'settings' in backup ? repositoriesOf(backup.settings).map(([, settings]) => settings) : [];
  const versionOf = async (program: string | undefined, argument: string): Promise<string | undefined> => {
    const output = program && (await askProgram({ program, args: [argument], runAs, deadline }));
    return /^\w+ (\d+(?:\.\d+)+)/.exec(output ?? '')?.[1];
  };
  const hasPool = Boolean(await fromDisk('unit of PgBouncer', () => readIfPresent(pool.processes)));
  const [pgbackrest, pgbouncer, major, patched] = await Promise.all([
    versionOf(repositories[0]?.program, 'version'),
    versionOf(hasPool ? pool.program : undefined, '--version'),
    fromDisk('major version', () => directoryVersion(dataDir)),
    fromDisk('changelog of PgBouncer', () => cvesInChangelogs(pool.documents)),
  ]);
  const usage = { storages: repositories.map(({ repository }) => repository), major };
  return knownFaults({ pgbackrest, pgbouncer }, usage, patched);
}

async function cvesInChangelogs(dir: string): Promise<readonly string[]> {
  const names = (await readdir(dir)).filter((name) => /^changelog.*\.gz$/.test(name));
  const files = await Promise.all(names.map((name) => readFile(join(dir, name))));
  return files.flatMap((file) => String(gunzipSync(file)).match(/CVE-\d+-\d+/g) ?? []);
}
