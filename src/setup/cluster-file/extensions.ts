// What an extension needs besides CREATE EXTENSION.
import type { JsonRecord } from '../../core/basics/json-record.ts';

export interface ExtensionSpec {
  readonly name: string;
  readonly database: string;
  /** Named for any major version. `forVersion` gives those for the cluster's. */
  readonly packages: readonly string[];
  readonly preload: readonly string[];
}

const PRELOAD = 'shared_preload_libraries';

/** The names in Debian and at apt.postgresql.org. Other extensions are taken to come with the server. */
const PACKAGES: readonly (readonly [extensions: RegExp, name: string])[] = [
  [/^(postgis(_\w+)?|address_standardizer\w*)$/, 'postgresql-0-postgis-3'],
  [/^vector$/, 'postgresql-0-pgvector'],
  [/^pg_(cron|partman|repack)$/, 'postgresql-0-$1'],
  [/^(hll|hypopg|pgaudit|pgrouting|pgtap|timescaledb)$/, 'postgresql-0-$1'],
  [/^(plperl|plpython3|pltcl)u?$/, 'postgresql-$1-0'],
];
const PRELOADED = new Set(['pg_cron', 'pg_stat_statements', 'pgaudit', 'timescaledb']);

export function extensionSpec(
  database: string,
  written: { name: string; packages: readonly string[] | undefined; preload: readonly string[] | undefined },
): ExtensionSpec {
  // The project is better known than the name of its extension.
  const name = written.name === 'pgvector' ? 'vector' : written.name;
  const known = PACKAGES.flatMap(([pattern, template]) => (pattern.test(name) ? name.replace(pattern, template) : []));
  const { packages = known, preload = PRELOADED.has(name) ? [name] : [] } = written;
  return { name, database, packages, preload };
}

/** The files that show that a node has the extension. */
export function extensionFiles({ name, preload }: ExtensionSpec, version: number | '*'): readonly string[] {
  return [
    `/usr/share/postgresql/${version}/extension/${name}.control`,
    ...preload.map((library) => `/usr/lib/postgresql/${version}/lib/${library.replace(/\.so$/, '')}.so`),
  ];
}

/** The changes to `parameters` that the extensions need. No library is ever removed, because a database may still use it. */
export function extensionParameters(extensions: readonly ExtensionSpec[], parameters: JsonRecord): JsonRecord {
  const keyOf = (name: string): string => Object.keys(parameters).find((key) => key.toLowerCase() === name) ?? name;
  const list = parameters[keyOf(PRELOAD)];
  const loaded = typeof list === 'string' ? list.split(',').flatMap((entry) => entry.trim() || []) : [];
  const missing = [...new Set(extensions.flatMap(({ preload }) => preload))].filter(
    (library) => !loaded.map(libraryName).includes(libraryName(library)),
  );
  const cron = extensions.find(({ name }) => name === 'pg_cron');
  // pg_cron works in one database. Without background workers, its jobs would need a password.
  const cronDefaults = cron !== undefined &&
    parameters[keyOf('cron.database_name')] === undefined && {
      'cron.database_name': cron.database,
      'cron.use_background_workers': 'on',
    };
  return {
    ...(missing.length > 0 && { [keyOf(PRELOAD)]: [...loaded, ...missing].join(',') }),
    ...Object.fromEntries(Object.entries(cronDefaults).filter(([name]) => parameters[keyOf(name)] === undefined)),
  };
}

function libraryName(entry: string): string {
  return entry.replaceAll(/^.*\/|"|\.so"?$/g, '');
}
