// Writes a pgBackRest configuration to a private directory. The user's own files in /etc are never read or changed.
import { join } from 'node:path';
import { BUCKET_TYPES, locationOf } from '../../../config/features/backup-repository.ts';
import type { JsonRecord } from '../../../core/basics/json-record.ts';
import { Redacted } from '../../../core/model/redacted.ts';
import { BACKUP_ERRORS } from '../../../errors/features/backup.ts';
import { KornakError } from '../../../errors/kornak-error.ts';
import type { SystemAccount } from '../../../system/as-account.ts';
import { atMost, type Deadline } from '../../../system/deadline.ts';
import { decodeText } from '../../../system/decode-text.ts';
import { lastLines, runProgram } from '../../../system/run-program.ts';
import { storedFile } from '../../../system/stored-file.ts';
import { ensureDirectory, readIfPresent, removeFile, writeFileIfChanged } from '../../../system/write-file.ts';
import { type ConfigInput, configText, secretsText } from './config.ts';
import { STORAGE_FILES, storageConfig } from './storage.ts';

/** Everything that is needed to run pgBackRest. It has no secrets. */
export interface Repository {
  readonly program: string;
  readonly dir: string;
  readonly stanza: string;
  /** For messages. */
  readonly location: string;
  readonly runAs: SystemAccount | undefined;
  /** Further options for every command. */
  readonly options?: readonly string[];
  /** Variables that the storage needs. */
  readonly env?: Readonly<Record<string, string>> | undefined;
}

const READ_SECRET_MS = 5_000;
const DESCRIPTION = 'repository.json';
const FILE = storedFile({ version: 1, schema: describedIn, ifUnreadable: 'ignore', mode: 0o640 });

export function configFiles(dir: string): { readonly config: string; readonly includeDir: string } {
  return { config: join(dir, 'pgbackrest.conf'), includeDir: join(dir, 'conf.d') };
}

/** The arguments that select the configuration and the stanza. */
export function configArguments({ dir, stanza }: Pick<Repository, 'dir' | 'stanza'>): readonly string[] {
  const { config, includeDir } = configFiles(dir);
  return [`--config=${config}`, `--config-include-path=${includeDir}`, `--stanza=${stanza}`];
}

/** Writes the configuration and its secrets into `input.dir`. Throws KornakError, and writes nothing, if a setting is missing. */
export async function writeRepository(
  input: ConfigInput,
  runAs: SystemAccount | undefined,
  deadline: Deadline,
): Promise<Repository> {
  const { settings, dir, stanza } = input;
  const { options, secrets = {}, files = {}, env } = storageConfig(settings, dir, process.env);
  const revealed: Record<string, string | undefined> = {};
  for (const [name, source] of Object.entries(secrets))
    revealed[name] = (typeof source === 'string' ? await readSecret(source, runAs, deadline) : source)?.reveal();
  const { config, includeDir } = configFiles(dir);
  const put = (path: string, text: string, mode = 0o600) => writeFileIfChanged({ path, mode, owner: runAs }, text);
  for (const path of [dir, includeDir]) await ensureDirectory(path, runAs);
  for (const name of STORAGE_FILES)
    await (files[name] === undefined ? removeFile(join(dir, name)) : put(join(dir, name), `${files[name].trim()}\n`));
  await put(join(includeDir, 'secrets.conf'), secretsText(revealed));
  await put(config, configText(input, options), 0o640);
  const location = locationOf(settings);
  await FILE.write(join(dir, DESCRIPTION), { location, env }, runAs);
  return { program: settings.program, dir, stanza, location, runAs, env };
}

/** What `writeRepository` last wrote into `dir`, if it can be read. */
export async function writtenRepository(
  dir: string,
): Promise<Pick<Repository, 'stanza' | 'location' | 'env'> | undefined> {
  const text = await readIfPresent(configFiles(dir).config).catch(() => undefined);
  const stanza = [...(text ?? '').matchAll(/^\[(.+)\]$/gm)].at(-1)?.[1];
  if (text === undefined || stanza === undefined) return undefined;
  const described = await FILE.read(join(dir, DESCRIPTION));
  if (described !== undefined) return { stanza, ...described };
  // Kornak 0.3 wrote only the configuration.
  const bucket = optionIn(text, 's3-bucket');
  const path = optionIn(text, 'path') ?? '';
  return { stanza, location: bucket === undefined ? path : `s3://${bucket}${path.replace(/\/$/, '')}` };
}

/** Root reads this too, and must not take arbitrary variables from the PostgreSQL account. */
function describedIn({ location, env }: JsonRecord): Pick<Repository, 'location' | 'env'> {
  const variables = Object.entries(env ?? {}).filter(([name]) => name.startsWith('AWS_'));
  return {
    location: String(location),
    env: Object.fromEntries(variables.map(([name, value]) => [name, String(value)])),
  };
}

/** The path inside the bucket, according to the configuration in `dir`. Undefined for other storage. */
export async function writtenBucketPath(dir: string): Promise<string | undefined> {
  const text = (await readIfPresent(configFiles(dir).config)) ?? '';
  return BUCKET_TYPES.includes(optionIn(text, 'type') ?? '') ? optionIn(text, 'path') : undefined;
}

/** The repository's path in its storage, according to the configuration in `dir`. */
export async function writtenPath(dir: string): Promise<string | undefined> {
  return optionIn((await readIfPresent(configFiles(dir).config)) ?? '', 'path');
}

function optionIn(config: string, name: string): string | undefined {
  return new RegExp(`^repo1-${name}=(.*)$`, 'm').exec(config)?.[1];
}

/** As arguments of `env`. */
export function assignments(env: Readonly<NodeJS.ProcessEnv> = {}): readonly string[] {
  return Object.entries(env).map(([name, value]) => `${name}=${value}`);
}

/** Reads as the PostgreSQL account, because /config may name the file, and must not give access to root's files. */
async function readSecret(
  path: string,
  runAs: SystemAccount | undefined,
  deadline: Deadline,
): Promise<Redacted<string>> {
  const args = ['-c', '16384', '--', path];
  const limit = atMost(deadline, READ_SECRET_MS);
  const result = await runProgram({ program: 'head', args, runAs, deadline: limit, stdoutEncoding: 'latin1' });
  const line = decodeText(Buffer.from(result.stdout, 'latin1'), path).trim();
  if (result.code === 0 && /^.+$/.test(line)) return new Redacted(line);
  const detail =
    result.code === 0
      ? 'it is empty or has several lines'
      : (lastLines(result.stderr, 1).split(': ').at(-1) ?? '') || 'reading it timed out';
  throw new KornakError(BACKUP_ERRORS.secretUnusable({ path, detail }));
}
