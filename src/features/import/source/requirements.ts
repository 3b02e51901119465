// What a cluster needs in order to take in a database. `setup init` asks this before the cluster exists.
import { selectRow } from '../../query.ts';
import type { Primary } from '../target.ts';
import { OMITTED_EXTENSION } from './providers.ts';
import { atSource } from './session.ts';
import type { SourceLogin } from './url.ts';

export interface Requirements {
  readonly version: number;
  readonly locale: string;
  readonly extensions: readonly string[];
}

const REQUIREMENTS = `select current_setting('server_version_num')::int / 10000 as version, datcollate as locale,
    array(select extname::text from pg_extension order by oid) as extensions
  from pg_database where datname = current_database()`;

/** Changes nothing at the source. Throws Refusal if it cannot connect. */
export async function readRequirements(source: SourceLogin, deadline: Primary['deadline']): Promise<Requirements> {
  const found = await atSource({ deadline }, source, (query) => selectRow<Requirements>(query, REQUIREMENTS));
  return { ...found, extensions: found.extensions.filter(isImportedExtension) };
}

export function isImportedExtension(name: string): boolean {
  return name !== 'plpgsql' && !OMITTED_EXTENSION.test(name);
}
