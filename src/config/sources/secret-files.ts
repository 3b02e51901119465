// Reads the secrets that a configuration keeps in files. Each one is put into the document as if it had been written there.
import { execFile } from 'node:child_process';
import { readFile, stat } from 'node:fs/promises';
import { isAbsolute } from 'node:path';
import { promisify } from 'node:util';
import { mergePatch } from '../../core/settings/merge-patch.ts';
import type { SettingMap } from '../../core/settings/read-settings.ts';
import { asAccount } from '../../system/as-account.ts';
import { decodeText, UnsupportedEncoding } from '../../system/decode-text.ts';
import { postgresIfItControls } from '../../system/named-programs.ts';
import { errorCode } from '../checks/observed.ts';
import { type Location, type Path, pathKey } from '../finding.ts';
import { refuse, type Report, warn } from '../report.ts';
import { LOCAL_CATALOG } from '../settings/catalog.ts';
import { type ConfigDocument, locate, valueAt } from './config-document.ts';

const BYTES_MAX = 4096;
const READ_MS = 10_000;

/** Adds every problem to the report. `isWanted` selects settings by their dotted name. */
export async function withSecretFiles(report: Report, isWanted = (_name: string) => true): Promise<ConfigDocument> {
  let { document } = report;
  for (const { path, name, isSecretFile } of LOCAL_CATALOG) {
    if (!isSecretFile || !isWanted(name) || !isSet(valueAt(document, path))) continue;
    const target = [...path.slice(0, -1), path.at(-1)?.replace(/_file$/, '') ?? ''];
    if (isSet(valueAt(document, target))) {
      const reason = `cannot be combined with ${target.join('.')}`;
      refuse(report, 'conflictingSettings', { path, reason, remedy: 'remove one of the two' });
      continue;
    }
    const secret = await secretAt(report, path);
    if (secret !== undefined) document = withValue(document, target, secret, path);
  }
  return document;
}

/**
 * The text of a file that holds one secret, without the line break and any blank lines after it. Setup stores and checksums such
 * files unchanged, so its copies can still have a byte order mark.
 */
export function secretFromText(text: string): string {
  return text.replace(/^\ufeff/, '').replace(/[\r\n]\s*$/, '');
}

function isSet(value: unknown): boolean {
  return (value ?? '') !== '';
}

async function secretAt(report: Report, path: Path): Promise<string | undefined> {
  const file = valueAt(report.document, path);
  const fail = (reason: string): undefined => {
    refuse(report, 'unusablePath', { path, reason });
  };
  if (typeof file !== 'string' || !isAbsolute(file)) return fail('must be an absolute path');
  try {
    const found = await stat(file);
    if (!found.isFile() || found.size > BYTES_MAX)
      return fail(`${file} is not a regular file of at most ${BYTES_MAX} bytes`);
    const content = await readAsNamer(file, locate(report.document, path));
    if (content === undefined)
      return fail(`${file} must be readable by postgres, because that account can change the file that names it`);
    const secret = secretFromText(decodeText(content, file));
    if (secret === '') return fail(`${file} is empty`);
    if (/[\r\n\0]/.test(secret)) return fail(`${file} must contain a single line of text`);
    if (secret !== secret.trim())
      warn(report, 'ambiguousValue', {
        path,
        reason: `${file} starts or ends with a space, which is part of the secret`,
      });
    if ((found.mode & 0o004) !== 0)
      warn(report, 'ineffectiveSecurity', {
        path,
        reason: `every user can read ${file}`,
        remedy: 'run chmod o-r on it',
      });
    return secret;
  } catch (error) {
    if (error instanceof UnsupportedEncoding) return fail(`${file} ${UnsupportedEncoding.reason}; save it as UTF-8`);
    return fail(`${file} cannot be read (${errorCode(error)})`);
  }
}

/**
 * If postgres can change the configuration, it could name a file of root, and would receive its content as a password. Root then reads
 * with the rights of postgres, in a child process, because the agent's own rights must not change. Undefined if that is denied.
 */
async function readAsNamer(file: string, place: Location | undefined): Promise<Buffer | undefined> {
  const account = place?.kind === 'file' && process.geteuid?.() === 0 ? postgresIfItControls(place.file) : undefined;
  if (account === undefined) return readFile(file);
  const [program, args] = asAccount(account, 'head', ['-c', String(BYTES_MAX), '--', file]);
  const env = { PATH: '/usr/sbin:/usr/bin:/sbin:/bin' };
  return promisify(execFile)(program, args, { encoding: 'buffer', env, cwd: '/', timeout: READ_MS }).then(
    ({ stdout }) => stdout,
    (error: { readonly code?: unknown }) => (error.code === 1 ? undefined : Promise.reject(error)),
  );
}

function withValue(document: ConfigDocument, path: Path, value: string, source: Path): ConfigDocument {
  const patch = path.reduceRight<unknown>((inner, key) => ({ [key]: inner }), value) as SettingMap;
  const place = locate(document, source);
  return {
    map: mergePatch(document.map, patch).value,
    places: place === undefined ? document.places : new Map([...document.places, [pathKey(path), place]]),
  };
}
