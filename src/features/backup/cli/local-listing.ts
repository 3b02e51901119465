// Reads a repository without the cluster: with the configuration that the agent left on this host, or with the member's file.
import { mkdtemp, rm, stat } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { backupDirOf } from '../../../config/features/backup-commands.ts';
import { type BackupSettings, hasRepository } from '../../../config/features/backup.ts';
import { featureSettingsOf } from '../../../config/features/feature-settings.ts';
import { type ConfigDocument, mapAt, valueAt } from '../../../config/sources/config-document.ts';
import { mergePatch } from '../../../core/settings/merge-patch.ts';
import { readCtlDocument } from '../../../client/ctl-config.ts';
import { BACKUP_ERRORS } from '../../../errors/features/backup.ts';
import { HOST_ERRORS } from '../../../errors/features/host.ts';
import type { SystemAccount } from '../../../system/as-account.ts';
import { deadlineIn } from '../../../system/deadline.ts';
import { PROCESS_CLOCK } from '../../../system/process-clock.ts';
import { Refusal } from '../../../system/refusal.ts';
import { readIfPresent } from '../../../system/write-file.ts';
import { coverageOf } from '../archive/coverage.ts';
import { listingOf } from '../archive/listing.ts';
import { readCatalog } from '../pgbackrest/catalog.ts';
import { stanzaOf } from '../pgbackrest/config.ts';
import { configFiles, type Repository, writeRepository } from '../pgbackrest/repository.ts';
import { checkProgram, isAtLeast } from '../pgbackrest/run.ts';
import type { BackupListing } from '../status.ts';

interface Wanted {
  readonly cluster?: string | undefined;
  readonly repository?: string;
  readonly stanza?: string;
}

const READ_MS = 120_000;

/** `why` says why the cluster could not be asked. */
export async function readLocally(
  wanted: Wanted,
  configFile: string | undefined,
  why = 'it was not asked',
): Promise<BackupListing> {
  const { document } = await readCtlDocument({ configFile, dcsUrl: undefined, isInsecure: false }, process.env);
  const settings = settingsOf(document, wanted);
  const ownScope = textAt(document, ['scope']);
  const scope = wanted.cluster ?? ownScope;
  const isOwn = wanted.repository === undefined && scope === ownScope;
  const generated = isOwn ? await generatedRepository(document, settings.program) : undefined;
  if (generated !== undefined) return listingFrom({ ...generated, stanza: wanted.stanza ?? generated.stanza });
  if (!hasRepository(settings)) throw new Refusal(BACKUP_ERRORS.noLocalSettings({ detail: why }));
  if (scope === undefined && settings.stanza === undefined)
    throw new Refusal(BACKUP_ERRORS.invalidRequest({ detail: "give the cluster's name or --stanza" }));
  const dir = await mkdtemp(join(tmpdir(), 'kornak-backup-'));
  try {
    const input = { settings, stanza: stanzaOf(settings, scope ?? ''), dir };
    return await listingFrom(await writeRepository(input, undefined, deadlineIn(PROCESS_CLOCK, READ_MS)));
  } finally {
    await rm(dir, { recursive: true, force: true });
  }
}

function textAt(document: ConfigDocument, path: readonly string[]): string | undefined {
  const value = valueAt(document, path);
  return typeof value === 'string' || typeof value === 'number' ? String(value) : undefined;
}

function settingsOf(document: ConfigDocument, { repository, stanza }: Wanted): BackupSettings {
  const own = repository === undefined ? {} : { repository: { path: resolve(repository), s3: null } };
  const override = { kornak: { backup: { ...own, ...(stanza !== undefined && { stanza }) } } };
  const [local, shared] = [document.map, mapAt(document, ['bootstrap', 'dcs'])].map(
    (map) => mergePatch(map, override).value,
  );
  const decoded = featureSettingsOf({ local: local ?? {}, shared: shared ?? {} }, 'backup');
  if ('settings' in decoded) return decoded.settings;
  throw new Refusal(HOST_ERRORS.invalidSettings({ feature: 'backup', detail: decoded.errors.join('; ') }));
}

/** It reflects /config as it last was, and has the secrets that the agent got from its environment. */
async function generatedRepository(document: ConfigDocument, program: string): Promise<Repository | undefined> {
  const dataDir = textAt(document, ['postgresql', 'data_dir']);
  const stateDir = textAt(document, ['kornak', 'state_dir']) ?? (dataDir && `${resolve(dataDir)}.kornak`);
  if (stateDir === undefined) return undefined;
  const dir = backupDirOf(resolve(stateDir));
  const text = await readIfPresent(configFiles(dir).config).catch(() => undefined);
  const stanza = [...(text ?? '').matchAll(/^\[(.+)\]$/gm)].at(-1)?.[1];
  if (text === undefined || stanza === undefined) return undefined;
  const option = (name: string): string | undefined => new RegExp(`^repo1-${name}=(.*)$`, 'm').exec(text)?.[1];
  const [bucket, path = ''] = [option('s3-bucket'), option('path')];
  const location = bucket === undefined ? path : `s3://${bucket}${path.replace(/\/$/, '')}`;
  return { program, dir, stanza, location, runAs: await accountOwning(dir) };
}

/** Root must not run pgBackRest with a configuration that another account can change. */
async function accountOwning(dir: string): Promise<SystemAccount | undefined> {
  const { uid, gid } = await stat(dir);
  return process.getuid?.() === 0 && uid !== 0 ? { user: String(uid), uid, gid } : undefined;
}

async function listingFrom(found: Repository): Promise<BackupListing> {
  const deadline = deadlineIn(PROCESS_CLOCK, READ_MS);
  // Root is refused because it could leave files that nobody else can read. Listing writes none.
  const refusesRoot = isAtLeast(await checkProgram(found, undefined, deadline), '2.59');
  const repository = { ...found, options: refusesRoot ? ['--allow-root'] : [] };
  const catalog = await readCatalog(repository, deadline);
  return listingOf(repository, catalog, coverageOf(catalog));
}
