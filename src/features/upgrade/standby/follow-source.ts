// One member's steps when its standby cluster follows the source to another major version.
import type { ClusterView } from '../../../core/model/cluster.ts';
import { type Source, whyNotReplaceable } from '../../../core/stop/source-writes.ts';
import { UPGRADE_ERRORS } from '../../../errors/features/upgrade.ts';
import { reasonOf } from '../../../postgres/job-failure.ts';
import { withDefaultOptions } from '../../../postgres/sql/libpq-defaults.ts';
import { withConnection } from '../../../postgres/sql/sql-connection.ts';
import { deadlineIn } from '../../../system/deadline.ts';
import { Refusal } from '../../../system/refusal.ts';
import { readUpgradeFile, writeUpgradeFile } from '../../../system/upgrade-file.ts';
import { hostOf, readView } from '../../copies/host.ts';
import { refusedSettings } from '../../copies/server-settings.ts';
import { findPrograms } from '../data/programs.ts';
import type { Site } from '../journal.ts';
import type { SourceStep } from './api.ts';

const ASK_MS = 5_000;

/** Every step repeats the checks. Returns the source's system identifier. */
export async function followSource(site: Site, { step, to, bin_dir: binDir }: SourceStep): Promise<string> {
  const { context, dataDir, member } = site;
  const view = await readView(site);
  const obstacle = whyNotReplaceable(view);
  if (obstacle !== undefined) throw new Refusal(obstacle);
  const source = await readSource(site, view);
  if (source.major !== to)
    throw notReady(
      `it is a standby cluster, and its source runs PostgreSQL ${source.major}`,
      'upgrade the source first',
    );
  const binaries = await findPrograms(site, to, binDir);
  if (step === 'check') {
    const detail = await refusedSettings({ ...site, binaries });
    if (detail !== undefined) throw new Refusal(UPGRADE_ERRORS.settings({ member: context.name, version: to, detail }));
    return source.systemId;
  }
  if (step === 'commit') await context.clusterStop({ id: source.systemId }).adoptSource(source);
  const file = await readUpgradeFile(dataDir);
  const major = step === 'commit' ? to : (file?.major ?? (await hostOf(context, site.signal)).binaries.majorVersion);
  await writeUpgradeFile(dataDir, member.runAs, { ...file, major, binDirs: { ...file?.binDirs, [to]: binaries.dir } });
  return source.systemId;
}

function notReady(reason: string, remedy: string): Refusal {
  return new Refusal(UPGRADE_ERRORS.notReady({ reason, remedy }));
}

/** Any member may be the one that clones the source, so each tries the connection that a clone needs. */
async function readSource({ context, member, signal }: Site, { config }: ClusterView): Promise<Source> {
  const { host: hosts = '', port = 0 } = config.value?.standbyCluster ?? {};
  const { database, replication } = member.config().postgresql;
  const failures: string[] = [];
  for (const host of hosts.split(',')) {
    const place = { host, port, database, login: withDefaultOptions(replication), replication: 'true' } as const;
    const deadline = deadlineIn(context.clock, ASK_MS, signal);
    try {
      return await withConnection(place, 'diagnosis', deadline, async (sql) => {
        const [identity] = await sql.query('IDENTIFY_SYSTEM', deadline);
        const [version] = await sql.query('SHOW server_version_num', deadline);
        const major = Math.floor(Number(version?.['server_version_num']) / 10_000);
        return { systemId: String(identity?.['systemid']), major };
      });
    } catch (error) {
      failures.push(`${host}:${port}: ${reasonOf(error)}`);
    }
  }
  throw notReady(
    `${context.name} cannot open a replication connection to the source: ${failures.join('; ')}`,
    "check standby_cluster, and the source's pg_hba.conf",
  );
}
