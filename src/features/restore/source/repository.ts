// The pgBackRest repository of this cluster, or of another one.
import { join } from 'node:path';
import { type BackupSettings, hasRepository } from '../../../config/features/backup.ts';
import { featureSettingsOf } from '../../../config/features/feature-settings.ts';
import type { JsonRecord } from '../../../core/model/json-record.ts';
import { callFeature } from '../../../ctl/feature-client.ts';
import { BACKUP_ERRORS } from '../../../errors/features/backup.ts';
import { HOST_ERRORS } from '../../../errors/features/host.ts';
import { Refusal } from '../../../system/refusal.ts';
import { type Catalog as RepositoryCatalog, segmentBytesOf } from '../../backup/archive/coverage.ts';
import { readBackup, readCatalog } from '../../backup/pgbackrest/catalog.ts';
import { locationOf, stanzaOf } from '../../backup/pgbackrest/config.ts';
import { writeRepository } from '../../backup/pgbackrest/repository.ts';
import { checkProgram } from '../../backup/pgbackrest/run.ts';
import { restoreCommandFor, restoreFiles } from '../../backup/scratch/restore-files.ts';
import type { BackupStatus } from '../../backup/status.ts';
import { spoolIn } from '../copy/places.ts';
import { BULK_MS, type Host, within } from '../host.ts';
import { type Catalog, timelineOfSegment } from '../plan/catalog.ts';
import type { BackupSource } from './source.ts';

const READ_MS = 50_000;
const STATUS_MS = 2_000;

/** `config` is the dynamic configuration of `cluster`, if etcd has one. */
export async function repositorySource(host: Host, cluster: string, config: JsonRecord = {}): Promise<BackupSource> {
  const { context, member, binaries } = host;
  const { own, settings } = settingsFor(host, cluster, config);
  const stanza = stanzaOf(settings, cluster);
  const dir = join(context.dir, `pgbackrest-${stanza}`);
  const repository = await writeRepository({ settings, stanza, dir }, member.runAs, within(host, READ_MS));
  await checkProgram(repository, binaries.majorVersion, within(host, READ_MS));
  return {
    description: `stanza ${stanza} in ${repository.location}`,
    isOwnArchive:
      hasRepository(own) && locationOf(own) === repository.location && stanzaOf(own, context.scope) === stanza,
    async catalog(timeline) {
      const reading = readCatalog(repository, within(host, READ_MS), timeline);
      const [catalog, damaged] = await Promise.all([reading, cluster === context.scope ? damagedBackups(host) : []]);
      return catalogFrom(catalog, damaged);
    },
    async tablespaces({ label }) {
      const { tablespaceOids, tablespacePaths } = await readBackup(repository, label, within(host, READ_MS));
      return tablespaceOids.map((oid, index) => ({ oid: String(oid), path: tablespacePaths?.[index] ?? '' }));
    },
    extract: ({ label }, { dataDir, tablespaces }, onProgress) =>
      restoreFiles(repository, {
        label,
        dataDir,
        tablespaceDir: undefined,
        spoolDir: join(dir, 'spool'),
        args: tablespaces.map(({ oid, path }) => `--tablespace-map=${oid}=${path}`),
        deadline: within(host, BULK_MS),
        onProgress,
      }),
    restoreCommand: (dataDir, until) => restoreCommandFor(repository, dataDir, { until, spoolDir: spoolIn(dataDir) }),
  };
}

/** Another cluster's repository is the one in its /config, or else this cluster's. Secrets come from this member's file. */
function settingsFor(
  { context }: Host,
  cluster: string,
  config: JsonRecord,
): Record<'own' | 'settings', BackupSettings> {
  const { local, shared } = context.sources();
  const own = decoded(local, shared);
  const theirs = cluster === context.scope ? own : decoded({}, config);
  const settings = theirs !== own && hasRepository(theirs) ? decoded(local, config) : own;
  if (!hasRepository(settings)) throw new Refusal(BACKUP_ERRORS.notConfigured());
  return { own, settings: { ...settings, stanza: theirs.stanza } };
}

function decoded(local: JsonRecord, shared: JsonRecord): BackupSettings {
  const result = featureSettingsOf({ local, shared }, 'backup');
  if ('settings' in result) return result.settings;
  throw new Refusal(HOST_ERRORS.invalidSettings({ feature: 'backup', detail: result.errors.join('; ') }));
}

/** As far as the backup feature on this member knows. A restore must not depend on its answer. */
async function damagedBackups({ context }: Host): Promise<readonly string[]> {
  const self = context.cluster().view?.members.find(({ name }) => name === context.name);
  const call = { feature: 'backup', path: '/status', budgetMs: STATUS_MS } as const;
  const status = self && (await callFeature<BackupStatus>(context, self, call).catch(() => undefined));
  return (status?.listing?.backups ?? []).filter(({ state }) => state === 'damaged').map(({ label }) => label);
}

function catalogFrom(catalog: RepositoryCatalog, damaged: readonly string[]): Catalog {
  const { systemId, backups, archived, timeline, history } = catalog;
  // Times are in whole seconds, rounded down.
  const segments = [...archived].map(([name, storedMs]) => [name, storedMs + 1000] as const);
  return {
    systemId,
    segmentBytes: segmentBytesOf(backups),
    backups: backups.map((backup) => ({
      ...backup,
      finishedMs: backup.finishedAtMs,
      bytes: backup.databaseBytes,
      isDamaged: damaged.includes(backup.label),
    })),
    segments: new Map(segments.filter(([name]) => !name.endsWith('.history'))),
    highestTimeline: Math.max(1, ...new Set([...archived.keys()].map(timelineOfSegment))),
    histories: new Map(history.length === 0 ? [] : [[timeline, history]]),
  };
}
