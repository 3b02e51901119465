// One member's steps when its standby cluster follows the source to another major version.
import { reasonOf } from '../../../core/basics/thrown.ts';
import type { ClusterView } from '../../../core/model/cluster.ts';
import { type Source, whyNotReplaceable } from '../../../core/stop/source-writes.ts';
import { serversOf } from '../../../core/topology/upstream.ts';
import { UPGRADE_ERRORS } from '../../../errors/features/upgrade.ts';
import { directoryVersion } from '../../../postgres/access/data/data-directory.ts';
import { withConnection } from '../../../postgres/access/sql/sql-connection.ts';
import { deadlineIn, poll } from '../../../system/deadline.ts';
import { withDefaultOptions } from '../../../system/libpq-defaults.ts';
import { Refusal } from '../../../system/refusal.ts';
import { readUpgradeFile, writeUpgradeFile } from '../../../system/upgrade-file.ts';
import { type Instance, localInstance, readView } from '../../copies/instance.ts';
import { copyForClone, unregister } from '../data/debian.ts';
import { findPrograms } from '../data/programs.ts';
import { recordPrograms, type UpgradingMember } from '../journal.ts';
import type { SourceReport, SourceStep } from './api.ts';
import { checkStandby } from './check.ts';

const ASK_MS = 5_000;
const FOLLOW_MS = 10_000;
const POLL_MS = 50;

/** Every step checks the cluster and its source again. */
export async function followSource(
  local: UpgradingMember,
  { step, to, bin_dir: binDir, system_id: confirmed }: SourceStep,
): Promise<SourceReport> {
  const view = await readView(local);
  const obstacle = whyNotReplaceable(view);
  if (obstacle !== undefined) throw new Refusal(obstacle);
  const source = await readSource(local, view);
  if (source.major !== to)
    throw notReady(
      `it is a standby cluster, and its source runs PostgreSQL ${source.major}`,
      'upgrade the source first',
    );
  if (confirmed !== undefined && confirmed !== source.systemId)
    throw notReady(`${local.context.name} finds other data at the source than the plan did`, 'check standby_cluster');
  // A source that was lost and created again is empty, and this cluster may have the only copy.
  if ((view.initialize.value || source.systemId) !== source.systemId && (await directoryVersion(local.dataDir)) === to)
    throw notReady(
      `it runs PostgreSQL ${to} already, and its source has other data`,
      "if the source's data is the right one, start all members with empty data directories",
    );
  const next = { ...local, binaries: await findPrograms(local, to, binDir) };
  if (step === 'check') return { system_id: source.systemId, warnings: await checkStandby(next) };
  await { prepare, commit }[step](next, source);
  return { system_id: source.systemId, warnings: [] };
}

/** The member keeps its version for now. */
async function prepare({ context, dataDir, member, binaries, signal }: Instance): Promise<void> {
  const file = await readUpgradeFile(dataDir);
  const major = file?.major ?? (await localInstance(context, signal)).binaries.majorVersion;
  const binDirs = { ...file?.binDirs, [binaries.majorVersion]: binaries.dir };
  await writeUpgradeFile(dataDir, member.runAs, { ...file, major, binDirs });
}

/** A member follows the version in etcd by itself. etcd shows none while the first clone is running or failing. */
async function commit(next: Instance, source: Source): Promise<void> {
  const { context, dataDir, binaries, signal } = next;
  const { major } = source;
  await context.clusterStop({ id: source.systemId }).adoptSource(source);
  const hasFollowed = async () => (await readUpgradeFile(dataDir))?.major === major || undefined;
  if (await poll(hasFollowed, POLL_MS, deadlineIn(context.clock, FOLLOW_MS, signal))) return;
  await recordPrograms(next, { major, bin_dir: binaries.dir }, await copyForClone(next));
  await unregister(next);
}

function notReady(reason: string, remedy: string): Refusal {
  return new Refusal(UPGRADE_ERRORS.notReady({ reason, remedy }));
}

/** Any member may be the one that clones the source, so each tries the connection that a clone needs. */
async function readSource({ context, member, signal }: UpgradingMember, { config }: ClusterView): Promise<Source> {
  const source = config.value?.standbyCluster;
  const { database, replication } = member.config().postgresql;
  const failures: string[] = [];
  for (const { host, port } of serversOf({ port: 0, ...source, host: source?.host ?? '' })) {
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
