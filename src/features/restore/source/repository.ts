// The pgBackRest repository of this cluster, or of another one.
import { join } from 'node:path';
import { type BackupSettings, hasRepository } from '../../../config/features/backup.ts';
import type { JsonRecord } from '../../../core/model/json-record.ts';
import { callFeature } from '../../../client/feature-client.ts';
import { BACKUP_ERRORS } from '../../../errors/features/backup.ts';
import { KornakError } from '../../../errors/kornak-error.ts';
import { Refusal } from '../../../system/refusal.ts';
import { BACKUP_API } from '../../backup/api.ts';
import { type Catalog as RepositoryCatalog, segmentBytesOf } from '../../backup/archive/coverage.ts';
import { readBackup, readCatalog, readInfo } from '../../backup/pgbackrest/catalog.ts';
import { locationOf, stanzaOf } from '../../backup/pgbackrest/config.ts';
import type { Backup, StanzaInfo } from '../../backup/pgbackrest/info.ts';
import { type Repository, writeRepository } from '../../backup/pgbackrest/repository.ts';
import { checkProgram } from '../../backup/pgbackrest/run.ts';
import type { ArchiveGap, BackupStatus } from '../../backup/status.ts';
import { spoolIn } from '../copy/places.ts';
import { BULK_MS, type Host, within } from '../host.ts';
import { type Catalog, timelineOfSegment } from '../plan/catalog.ts';
import type { RestoreRequest } from '../request.ts';
import { restoreCommandFor, restoreFiles } from './pgbackrest.ts';
import { settingsFor } from './repository-settings.ts';
import type { BackupSource } from './source.ts';

const READ_MS = 50_000;
const STATUS_MS = 2_000;

/** `config` is the dynamic configuration of `cluster`, if etcd has one. */
export async function repositorySource(
  host: Host,
  cluster: string,
  config: JsonRecord = {},
  request: Partial<RestoreRequest> = {},
): Promise<BackupSource> {
  const { context, binaries } = host;
  const own = settingsFor(context.sources());
  const settings = cluster === context.scope ? own : settingsFor(context.sources(), config);
  if (!hasRepository(settings)) throw new Refusal(BACKUP_ERRORS.notConfigured());
  const repository = await openRepository(host, settings, cluster);
  const { stanza } = repository;
  const version = await checkProgram(repository, binaries.majorVersion, within(host, READ_MS));
  return {
    description: descriptionOf(repository),
    isOwnArchive:
      hasRepository(own) && locationOf(own) === repository.location && stanzaOf(own, context.scope) === stanza,
    async catalog(timeline) {
      const reading = readCatalog(repository, within(host, READ_MS), timeline, (info) => databaseFor(info, request));
      const [catalog, status] = await Promise.all([
        reading,
        cluster === context.scope ? backupStatus(host) : undefined,
      ]);
      return catalogFrom(catalog, catalog.successorId === undefined ? status : undefined);
    },
    async tablespaces({ label }) {
      const { tablespaceOids, tablespacePaths } = await readBackup(repository, label, within(host, READ_MS));
      return tablespaceOids.map((oid, index) => ({ oid: String(oid), path: tablespacePaths?.[index] ?? '' }));
    },
    extract: ({ label }, to) =>
      restoreFiles({ ...repository, version }, label, to, within({ ...host, signal: to.signal }, BULK_MS)),
    restoreCommand: (dataDir, until) =>
      restoreCommandFor(repository, dataDir, until === undefined ? undefined : { until, spoolDir: spoolIn(dataDir) }),
  };
}

/** Each `stanza-upgrade` begins another database in the stanza. Only a label or a time can lead to an earlier one. */
function databaseFor(current: StanzaInfo, { backup, target }: Partial<RestoreRequest>): StanzaInfo {
  const fits = ({ label, finishedAtMs }: Backup): boolean =>
    backup === undefined ? target?.kind === 'time' && finishedAtMs <= Date.parse(target.value) : label === backup;
  return [...(current.earlier ?? []), current].findLast(({ backups }) => backups.some(fits)) ?? current;
}

/** Describes the stanza that this cluster archives into, if it belongs to this system identifier. Throws if it cannot be read. */
export async function ownStanzaOf(host: Host, systemId: string): Promise<string | undefined> {
  const settings = settingsFor(host.context.sources());
  if (!hasRepository(settings)) return undefined;
  const repository = await openRepository(host, settings, host.context.scope);
  const info = await readInfo(repository, within(host, READ_MS)).catch((error: unknown) => {
    if (error instanceof KornakError && error.problem.code === BACKUP_ERRORS.noStanza.code) return undefined;
    throw error;
  });
  return info?.systemId === systemId ? descriptionOf(repository) : undefined;
}

function openRepository(host: Host, settings: BackupSettings, cluster: string): Promise<Repository> {
  const stanza = stanzaOf(settings, cluster);
  const dir = join(host.context.dir, `pgbackrest-${stanza}`);
  return writeRepository({ settings, stanza, dir }, host.member.runAs, within(host, READ_MS));
}

function descriptionOf({ stanza, location }: Repository): string {
  return `stanza ${stanza} in ${location}`;
}

/** As far as the backup feature on this member knows. A restore must not depend on its answer. */
async function backupStatus({ context }: Host): Promise<BackupStatus | undefined> {
  const self = context.cluster().view?.members.find(({ name }) => name === context.name);
  const call = { ...BACKUP_API.status, budgetMs: STATUS_MS };
  return self && (await callFeature(context, self, call).catch(() => undefined));
}

/** Only a verification finds damaged WAL, and reports it as a gap. A segment that was stored since then has filled the gap. */
function isKnownDamaged(name: string, storedMs: number, { listing, last_verify: verified }: BackupStatus): boolean {
  const position = name.slice(8);
  const isIn = ({ first, last }: ArchiveGap): boolean =>
    name >= first && name <= last && position >= first.slice(8) && position <= last.slice(8);
  return listing?.gaps.some(isIn) === true && verified !== null && storedMs <= Date.parse(verified.finished_at);
}

export function catalogFrom(catalog: RepositoryCatalog, status: BackupStatus | undefined): Catalog {
  const { systemId, successorId, majorVersion, backups, archived, timeline, history } = catalog;
  const damaged = (status?.listing?.backups ?? []).filter(({ state }) => state === 'damaged').map(({ label }) => label);
  const segments = [...archived]
    .filter(([name, storedMs]) => status === undefined || !isKnownDamaged(name, storedMs, status))
    // Times are in whole seconds, rounded down.
    .map(([name, storedMs]) => [name, storedMs + 1000] as const);
  return {
    systemId,
    successorId,
    majorVersion,
    segmentBytes: segmentBytesOf(backups),
    backups: backups.map((backup) => ({
      ...backup,
      finishedMs: backup.finishedAtMs,
      bytes: backup.databaseBytes,
      isDamaged: damaged.includes(backup.label),
    })),
    segments: new Map(segments.filter(([name]) => !name.endsWith('.history'))),
    highestTimeline: Math.max(1, ...new Set([...archived.keys()].map(timelineOfSegment))),
    historyTimes: [...archived]
      .filter(([name]) => name.endsWith('.history'))
      .map(([name, storedMs]) => [timelineOfSegment(name), storedMs]),
    histories: new Map(history.length === 0 ? [] : [[timeline, history]]),
  };
}
