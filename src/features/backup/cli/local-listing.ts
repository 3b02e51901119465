// Reads a repository without the cluster: with the configuration that the agent left on this host, or with the member's file.
import { chown, mkdtemp, rm, stat } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { backupDirOf } from '../../../config/features/backup-commands.ts';
import {
  type BackupSettings,
  hasRepository,
  hasSecond,
  type RepositoryName,
  secondOf,
} from '../../../config/features/backup.ts';
import { featureSettingsOf } from '../../../config/features/feature-settings.ts';
import { type ConfigDocument, mapAt, valueAt } from '../../../config/sources/config-document.ts';
import { isAtLeast } from '../../../core/basics/version-order.ts';
import { mergePatch } from '../../../core/settings/merge-patch.ts';
import { readCtlDocument } from '../../../client/ctl-config.ts';
import { BACKUP_ERRORS } from '../../../errors/features/backup.ts';
import { HOST_ERRORS } from '../../../errors/features/host.ts';
import type { SystemAccount } from '../../../system/as-account.ts';
import { deadlineIn } from '../../../system/deadline.ts';
import { PROCESS_CLOCK } from '../../../system/process-clock.ts';
import { Refusal } from '../../../system/refusal.ts';
import { coverageOf } from '../../repository/coverage.ts';
import { listingOf } from '../archive/listing.ts';
import { SECOND } from '../member/scripts.ts';
import { readCatalog } from '../../repository/archive-scanner.ts';
import { locateInBucket } from '../../repository/pgbackrest/bucket-history.ts';
import { READING_MS } from '../../repository/pgbackrest/catalog.ts';
import { stanzaOf } from '../../repository/pgbackrest/config.ts';
import { type Repository, writeRepository, writtenRepository } from '../../repository/pgbackrest/repository.ts';
import { assertSupports, checkProgram } from '../../repository/pgbackrest/run.ts';
import type { BackupListing } from '../../repository/status.ts';
import { accountForNamedPrograms, postgresIfItControls } from '../../../system/named-programs.ts';

interface Wanted {
  readonly cluster?: string | undefined;
  readonly repo?: RepositoryName;
  readonly repository?: string;
  readonly stanza?: string;
  /** Read a bucket as it was then. */
  readonly time?: string | undefined;
}

type Reader = () => Promise<BackupListing>;

export interface Readers {
  readonly first: Reader;
  readonly second: Reader | undefined;
}

const READ_MS = 120_000;

/** `why` says why the cluster could not be asked. */
export async function localReaders(
  wanted: Wanted,
  configFile: string | undefined,
  why = 'it was not asked',
): Promise<Readers> {
  const { document } = await readCtlDocument({ configFile, dcsUrl: undefined, isInsecure: false }, process.env);
  const settings = settingsOf(document, wanted);
  const ownScope = textAt(document, ['scope']);
  const scope = wanted.cluster ?? ownScope;
  const isOwn = wanted.repository === undefined && scope === ownScope;
  const generated = isOwn ? await generatedReaders(document, settings.program, wanted) : undefined;
  if (generated !== undefined) return generated;
  if (!hasRepository(settings)) throw new Refusal(BACKUP_ERRORS.noLocalSettings({ detail: why }));
  if (scope === undefined && settings.stanza === undefined)
    throw new Refusal(BACKUP_ERRORS.invalidRequest({ detail: "give the cluster's name or --stanza" }));
  return configuredReaders(settings, stanzaOf(settings, scope ?? ''), wanted);
}

function configuredReaders(settings: BackupSettings, stanza: string, wanted: Wanted): Readers {
  const reader =
    (each: BackupSettings): Reader =>
    () =>
      readWith(each, stanza, wanted);
  // With --repository, --repo only chooses the passphrase.
  const isSecondAlone = wanted.repository !== undefined && wanted.repo === 'second';
  return {
    first: reader(settings),
    second: hasSecond(settings) || isSecondAlone ? reader(secondOf(settings)) : undefined,
  };
}

async function readWith(settings: BackupSettings, stanza: string, wanted: Wanted): Promise<BackupListing> {
  const dir = await mkdtemp(join(tmpdir(), 'kornak-backup-'));
  try {
    const deadline = deadlineIn(PROCESS_CLOCK, READ_MS);
    const runAs = accountForNamedPrograms();
    // The account gets the directory only after root has finished writing there.
    const repository = await writeRepository({ settings, stanza, dir }, runAs, deadline);
    if (runAs !== undefined) await chown(dir, runAs.uid, runAs.gid);
    assertSupports(await checkProgram(repository, undefined, deadline), settings.repository);
    return await listingFrom(repository, wanted.time);
  } finally {
    await rm(dir, { recursive: true, force: true });
  }
}

function textAt(document: ConfigDocument, path: readonly string[]): string | undefined {
  const value = valueAt(document, path);
  return typeof value === 'string' || typeof value === 'number' ? String(value) : undefined;
}

function settingsOf(document: ConfigDocument, { repo, repository, stanza }: Wanted): BackupSettings {
  const place = { path: resolve(repository ?? ''), s3: null, azure: null, gcs: null, sftp: null };
  const only =
    repo === 'second' ? { repository: null, second: { repository: place } } : { repository: place, second: null };
  const own = repository === undefined ? {} : only;
  const override = { kornak: { backup: { ...own, ...(stanza !== undefined && { stanza }) } } };
  const [local, shared] = [document.map, mapAt(document, ['bootstrap', 'dcs'])].map(
    (map) => mergePatch(map, override).value,
  );
  const decoded = featureSettingsOf({ local: local ?? {}, shared: shared ?? {} }, 'backup');
  if ('settings' in decoded) return decoded.settings;
  throw new Refusal(HOST_ERRORS.invalidSettings({ feature: 'backup', detail: decoded.errors.join('; ') }));
}

/** It reflects /config as it last was, and has the secrets that the agent got from its environment. */
async function generatedReaders(
  document: ConfigDocument,
  program: string,
  { stanza, time }: Wanted,
): Promise<Readers | undefined> {
  const dataDir = textAt(document, ['postgresql', 'data_dir']);
  const stateDir = textAt(document, ['kornak', 'state_dir']) ?? (dataDir && `${resolve(dataDir)}.kornak`);
  if (stateDir === undefined) return undefined;
  const home = backupDirOf(resolve(stateDir));
  const readerOf = async (dir: string): Promise<Reader | undefined> => {
    const written = await writtenRepository(dir);
    return (
      written &&
      (async () =>
        listingFrom(
          { ...written, stanza: stanza ?? written.stanza, program, dir, runAs: await accountOwning(home) },
          time,
        ))
    );
  };
  const first = await readerOf(home);
  const second = await readerOf(join(home, SECOND));
  return first && { first, second };
}

/** Root must not run pgBackRest with a configuration that another account can change. */
async function accountOwning(dir: string): Promise<SystemAccount | undefined> {
  const postgres = accountForNamedPrograms() ?? postgresIfItControls(dir);
  if (postgres !== undefined) return postgres;
  const { uid, gid } = await stat(dir);
  return process.getuid?.() === 0 && uid !== 0 ? { user: String(uid), uid, gid } : undefined;
}

async function listingFrom(found: Repository, time: string | undefined): Promise<BackupListing> {
  const deadline = deadlineIn(PROCESS_CLOCK, READ_MS);
  // Root is refused because it could leave files that nobody else can read. Listing writes none.
  const refusesRoot = isAtLeast(await checkProgram(found, undefined, deadline), '2.59');
  const configured = { ...found, options: refusesRoot ? ['--allow-root'] : [] };
  const repository = await locateInBucket(configured, time, deadline);
  if (time !== undefined && repository === configured)
    throw new Refusal(BACKUP_ERRORS.repoTimeUnusable({ reason: `${found.location} is not a bucket` }));
  const catalog = await readCatalog(repository, deadlineIn(PROCESS_CLOCK, READING_MS));
  const { notes } = repository;
  return { ...listingOf(repository, catalog, coverageOf(catalog)), ...(notes && { notes }) };
}
