// Writes a pgBackRest configuration to a private directory. The user's own files in /etc are never read or changed.
import { join } from 'node:path';
import { Redacted } from '../../../core/model/redacted.ts';
import { BACKUP_ERRORS } from '../../../errors/features/backup.ts';
import { KornakError } from '../../../errors/kornak-error.ts';
import type { SystemAccount } from '../../../system/as-account.ts';
import { atMost, type Deadline } from '../../../system/deadline.ts';
import { lastLines, runProgram } from '../../../system/run-program.ts';
import { ensureDirectory, writeFileIfChanged } from '../../../system/write-file.ts';
import { type ConfigInput, configText, locationOf, type Secrets, secretsText } from './config.ts';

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
}

const READ_SECRET_MS = 5_000;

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
  const text = configText(input);
  const { s3 } = settings.repository;
  const read = (path: string | undefined) => (path === undefined ? undefined : readSecret(path, runAs, deadline));
  const secrets: Secrets = {
    passphrase: settings.passphrase ?? (await read(settings.passphraseFile)),
    key: s3.key ?? (await read(s3.keyFile)),
    keySecret: s3.keySecret ?? (await read(s3.keySecretFile)),
  };
  const secret = secretsText(settings, secrets);
  const { config, includeDir } = configFiles(dir);
  for (const path of [dir, includeDir]) await ensureDirectory(path, runAs);
  await writeFileIfChanged({ path: join(includeDir, 'secrets.conf'), mode: 0o600, owner: runAs }, secret);
  await writeFileIfChanged({ path: config, mode: 0o640, owner: runAs }, text);
  return { program: settings.program, dir, stanza, location: locationOf(settings), runAs };
}

/** Reads as the PostgreSQL account, because /config may name the file, and must not give access to root's files. */
async function readSecret(
  path: string,
  runAs: SystemAccount | undefined,
  deadline: Deadline,
): Promise<Redacted<string>> {
  const args = ['-c', '4096', '--', path];
  const result = await runProgram({ program: 'head', args, runAs, deadline: atMost(deadline, READ_SECRET_MS) });
  const line = result.stdout.replace(/^\uFEFF/, '').trim();
  if (result.code === 0 && /^.+$/.test(line)) return new Redacted(line);
  const detail =
    result.code === 0
      ? 'it is empty or has several lines'
      : (lastLines(result.stderr, 1).split(': ').at(-1) ?? '') || 'reading it timed out';
  throw new KornakError(BACKUP_ERRORS.secretUnusable({ path, detail }));
}
