// Finds out whether a client can forge lines of the server's plain log. It works while the server runs no query.
import { join, resolve } from 'node:path';
import { readIfPresent } from '../../../system/write-file.ts';
import { hasNames } from '../logs/forged-lines.ts';
import { inEffect, readSettings } from './read-settings.ts';

/** The server's log_line_prefix according to its files, if it has a name. Never rejects. */
export async function forgeablePrefix(dataDir: string): Promise<string | undefined> {
  try {
    const options = await readIfPresent(join(dataDir, 'postmaster.opts'));
    const conf = /config[-_]file=([^"]+)"/.exec(options ?? '')?.[1] ?? 'postgresql.conf';
    const files = [conf, 'postgresql.auto.conf'].map((name) => readSettings(resolve(dataDir, name)));
    const prefix = inEffect((await Promise.all(files)).flat()).get('log_line_prefix')?.value ?? '';
    return hasNames(prefix) ? prefix : undefined;
  } catch {
    return undefined;
  }
}
