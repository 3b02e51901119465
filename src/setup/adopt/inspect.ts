// Reads a running PostgreSQL server that setup did not install, and the agent that manages it. Nothing here changes a host.
import { posix } from 'node:path';
import { z } from 'zod';
import { valueAt } from '../../config/sources/config-document.ts';
import { withoutOlderForms } from '../../config/sources/older-forms.ts';
import { secretFromText } from '../../config/sources/secret-files.ts';
import { readYaml } from '../../config/yaml/yaml-file.ts';
import { isRecord, type JsonRecord } from '../../core/basics/json-record.ts';
import { OLDEST_MANAGED_MAJOR } from '../../core/basics/major-versions.ts';
import { literal } from '../../core/model/sql-quote.ts';
import { masked } from '../../core/settings/mask.ts';
import { parameterText } from '../../core/settings/parameter-text.ts';
import { ADOPT_ERRORS } from '../../errors/features/adopt.ts';
import { AUTH_USER } from '../../features/routing/pgbouncer/auth-sql.ts';
import { sessionOptions } from '../../postgres/access/sql/session-settings.ts';
import { decodeText } from '../../system/decode-text.ts';
import { Refusal } from '../../system/refusal.ts';
import { lastLines } from '../../system/run-program.ts';
import { shellCommand, shellQuote } from '../../system/shell-quote.ts';
import { type Host, hostLabel, SYSTEM_ROLES } from '../cluster-file/cluster-spec.ts';
import { linesOf, parseSections, sectionsScript } from '../observe/host-facts.ts';
import { jsonOf } from '../observe/live-cluster.ts';
import { accessProblem } from '../observe/observe.ts';
import type { ShellFor } from '../remote/connections.ts';
import { script } from '../remote/script.ts';
import { binDir } from '../render/layout.ts';
import { inlinedRules, type RuleFiles } from './access-rules.ts';

export interface Postmaster {
  readonly dataDir: string;
  readonly port: number;
  readonly version: number;
  readonly owner: string;
  /** The service whose control group it is in, or an empty text. */
  readonly unit: string;
  readonly isMainProcess: boolean;
  /** Such as `15/main`. Empty unless Debian's tools know the data directory. */
  readonly debianCluster: string;
}

export interface OldAgent {
  readonly kind: 'Patroni' | 'Kornak';
  readonly unit: string;
  readonly program: string;
  readonly configPath: string;
  /** With the contents of each `password_file` as `password`. */
  readonly config: JsonRecord;
  readonly usesEnvironment: boolean;
}

const texts = z.array(z.string());
const DATABASE = z.object({
  systemId: z.string(),
  isStandby: z.boolean(),
  installUser: z.string(),
  binDir: z.string(),
  dataBytes: z.number(),
  /** The values in effect, by lower-case name. */
  running: z.record(z.string(), z.string()),
  /** The settings in the files, in the order in which they override each other. */
  written: z.array(z.tuple([z.string(), z.string()])),
  commandLine: texts,
  pendingRestart: texts,
  /** The files and lines that have errors. */
  errors: texts,
  header: z.string(),
  hba: z.string(),
  ident: z.string(),
  certificate: z.string(),
  databases: texts,
  staleCollations: texts,
  tablespaces: texts,
  slots: z.array(
    z.object({
      name: z.string(),
      plugin: z.string().nullable(),
      database: z.string().nullable(),
      isActive: z.boolean(),
      isFailover: z.boolean(),
      isLost: z.boolean(),
    }),
  ),
  standbys: z.array(z.object({ name: z.string(), address: z.string(), hasSlot: z.boolean() })),
  roles: z.array(z.object({ name: z.string(), verifier: z.string().nullable(), isUsable: z.boolean() })),
});
const CONTENTS = z.object({
  hasUnloggedTables: z.boolean(),
  libraries: texts,
  dictionaries: texts,
  locales: texts,
  staleCollations: texts,
});

export interface Server extends Postmaster, z.infer<typeof DATABASE> {
  readonly hasUnloggedTables: boolean;
  readonly locales: readonly string[];
  /** The libraries and text search files that the databases name, and that this host has. */
  readonly files: readonly string[];
  /** A few of the files that a clone would copy, and that postgres cannot read. */
  readonly unreadable: readonly string[];
  /** Directories of configuration files in which postgres cannot replace a file. */
  readonly unwritable: readonly string[];
  /** Where pg_wal leads. Empty unless it is a link. */
  readonly walLink: string;
  readonly agent: OldAgent | undefined;
}

const MEMBERS = z.array(z.object({ Member: z.string(), Host: z.string(), Role: z.string(), State: z.string() }));

export interface OldMember {
  readonly name: string;
  readonly address: string;
  readonly isLeader: boolean;
  readonly isRunning: boolean;
}

export interface Place {
  readonly host: Host;
  readonly shellFor: ShellFor;
}

const READ_MS = 300_000;

/** Files are read as bytes, because a comment may be in any encoding. */
function databaseSql(version: number): string {
  const file = (setting: string): string =>
    `coalesce(encode(pg_read_binary_file(nullif(current_setting('${setting}'), ''), 0, 1000000, true), 'base64'), '')`;
  const isStale = version < 15 ? 'false' : 'datcollversion <> pg_database_collation_actual_version(oid)';
  return `SELECT jsonb_build_object(
  'systemId', (SELECT system_identifier::text FROM pg_control_system()),
  'isStandby', pg_is_in_recovery(),
  'installUser', pg_get_userbyid(10),
  'binDir', (SELECT setting FROM pg_config WHERE name = 'BINDIR'),
  'dataBytes', pg_tablespace_size('pg_default'),
  'running', (SELECT json_object_agg(lower(name), current_setting(name)) FROM pg_settings),
  'written', ARRAY(SELECT json_build_array(name, setting) FROM pg_file_settings WHERE setting IS NOT NULL ORDER BY seqno),
  'commandLine', ARRAY(SELECT lower(name) FROM pg_settings WHERE source = 'command line'),
  'pendingRestart', ARRAY(SELECT name FROM pg_settings WHERE pending_restart),
  'errors', ARRAY(SELECT sourcefile || ':' || sourceline FROM pg_file_settings f WHERE error IS NOT NULL AND sourcefile IS NOT NULL
      AND NOT EXISTS (SELECT FROM pg_settings s WHERE s.name = lower(f.name) AND context = 'postmaster')
    UNION SELECT current_setting('hba_file') || ':' || line_number FROM pg_hba_file_rules WHERE type IS NULL),
  'header', ${file('config_file')},
  'hba', ${file('hba_file')},
  'ident', ${file('ident_file')},
  'certificate', CASE WHEN current_setting('ssl')::bool THEN ${file('ssl_cert_file')} ELSE '' END,
  'databases', ARRAY(SELECT datname FROM pg_database WHERE datallowconn AND datconnlimit <> -2),
  'staleCollations', ARRAY(SELECT datname FROM pg_database WHERE ${isStale}),
  'tablespaces', ARRAY(SELECT pg_tablespace_location(oid) FROM pg_tablespace WHERE pg_tablespace_location(oid) LIKE '/%'),
  'slots', ARRAY(SELECT json_build_object('name', slot_name, 'plugin', plugin, 'database', database, 'isActive', active,
    'isFailover', ${version < 17 ? 'false' : 'failover'}, 'isLost', wal_status IS NOT DISTINCT FROM 'lost')
    FROM pg_replication_slots WHERE NOT temporary ORDER BY slot_name),
  'standbys', ARRAY(SELECT json_build_object('name', application_name, 'address', coalesce(host(client_addr), 'localhost'), 'hasSlot', slot_name IS NOT NULL)
    FROM pg_stat_replication LEFT JOIN pg_replication_slots ON active_pid = pid
    WHERE plugin IS NULL AND state IN ('catchup', 'streaming') AND application_name <> 'pg_basebackup' ORDER BY client_addr, application_name),
  'roles', ARRAY(SELECT json_build_object('name', rolname, 'verifier', rolpassword, 'isUsable',
    rolcanlogin AND coalesce(rolvaliduntil > now(), true) AND (rolreplication OR rolname <> '${SYSTEM_ROLES.replication}'))
    FROM pg_authid WHERE rolname IN (${Object.values(SYSTEM_ROLES).map(literal).join(', ')})
      OR rolname = ${literal(AUTH_USER)} AND rolcanlogin AND coalesce(rolvaliduntil > now(), true)))`;
}

const CONTENTS_SQL = `WITH used AS MATERIALIZED (SELECT * FROM pg_collation
  WHERE oid IN (SELECT refobjid FROM pg_depend WHERE refclassid = 'pg_collation'::regclass))
SELECT jsonb_build_object(
  'hasUnloggedTables', EXISTS (SELECT FROM pg_class WHERE relpersistence = 'u'),
  'libraries', ARRAY(SELECT DISTINCT probin FROM pg_proc WHERE oid >= 16384 AND probin <> ''),
  'dictionaries', ARRAY(SELECT (regexp_matches(dictinitoption, '= ''([a-z0-9_]+)''', 'g'))[1] FROM pg_ts_dict WHERE oid >= 16384),
  'staleCollations', ARRAY(SELECT current_database() FROM used WHERE collversion <> pg_collation_actual_version(oid)),
  'locales', ARRAY(SELECT unnest(ARRAY[datcollate::text, datctype::text]) FROM pg_database
    UNION SELECT collcollate::text FROM used WHERE collprovider = 'c' AND collcollate <> ''))`;

/** Throws Refusal if the host cannot be reached. */
export async function readSections(
  { host, shellFor }: Place,
  sections: Readonly<Record<string, string>>,
): Promise<(name: string) => string> {
  const result = await shellFor(host).run(sectionsScript(sections), READ_MS);
  if (result.kind !== 'exited') throw new Refusal(accessProblem(host, result));
  return parseSections(result.stdout);
}

/** For a file that the old agent's configuration names. Throws Refusal unless postgres can read it. */
export async function readRemoteFile(place: Place, path: string): Promise<string> {
  const text = await filesOn(place).read(path);
  if (text !== undefined) return text;
  const reason = `postgres cannot read ${path}`;
  const remedy = 'make that file readable for postgres';
  throw new Refusal(ADOPT_ERRORS.unsupported({ host: hostLabel(place.host), reason, remedy }));
}

function decoded(base64: string): string {
  return Buffer.from(base64, 'base64').toString();
}

/** The value at a dotted path of a configuration. */
export function settingAt(map: JsonRecord | undefined, path: string): unknown {
  return valueAt({ map: map ?? {}, places: new Map() }, path.split('.')) ?? undefined;
}

export function textAt(map: JsonRecord | undefined, path: string): string | undefined {
  const value = settingAt(map, path);
  return value === undefined ? undefined : parameterText(value);
}

export async function findPostmasters(place: Place): Promise<readonly Postmaster[]> {
  const section = await readSections(place, { found: script('adopt/find-postmasters.sh') });
  return linesOf(section('found')).map((line) => {
    const [port, version, owner = '', unit = '', main, debianCluster = '', ...dir] = line.split('|');
    const numbers = { port: Number(port), version: Number(version) };
    return { ...numbers, owner, unit, debianCluster, isMainProcess: main !== '', dataDir: dir.join('|') };
  });
}

async function findAgent(place: Place, dataDir: string): Promise<OldAgent | undefined> {
  for (const line of linesOf((await readSections(place, { found: script('adopt/find-agents.sh') }))('found'))) {
    const [unit = '', program = '', configPath = '', variables, text = ''] = line.split('|');
    const map = withoutOlderForms(readYaml(decoded(text), configPath).map ?? {});
    if (posix.resolve('/', textAt(map, 'postgresql.data_dir') ?? '') !== dataDir) continue;
    const kind = program.endsWith('patroni') ? 'Patroni' : 'Kornak';
    const config = await withPasswords(place, map);
    return { kind, unit, program, configPath, config, usesEnvironment: variables !== '0' };
  }
  return undefined;
}

async function withPasswords(place: Place, map: JsonRecord): Promise<JsonRecord> {
  const entries: (readonly [string, unknown])[] = [];
  for (const [key, value] of Object.entries(map))
    if (key === 'password_file' && typeof value === 'string')
      entries.push(['password', secretFromText(await readRemoteFile(place, value))]);
    else entries.push([key, isRecord(value) ? await withPasswords(place, value) : value]);
  return Object.fromEntries(entries);
}

/** `password` is the superuser's, in case that no agent knows it and the socket needs it. Throws Refusal if a query fails. */
export async function inspectServer(place: Place, postmaster: Postmaster, password: string): Promise<Server> {
  const host = hostLabel(place.host);
  if (postmaster.version < OLDEST_MANAGED_MAJOR || postmaster.owner !== 'postgres') {
    const reason = `it is PostgreSQL ${postmaster.version}, and runs as ${postmaster.owner}`;
    throw new Refusal(
      ADOPT_ERRORS.unsupported({ host, reason, remedy: `run version ${OLDEST_MANAGED_MAJOR} or later as postgres` }),
    );
  }
  const agent = await findAgent(place, postmaster.dataDir);
  const { version, dataDir } = postmaster;
  const known = textAt(agent?.config, 'postgresql.authentication.superuser.password') ?? password;
  const login = [`${binDir(version)}/psql`, dataDir, SYSTEM_ROLES.superuser, known, sessionOptions(30_000, version)];
  const query = async <Row>(shape: z.ZodType<Row>, text: string, names: readonly string[]): Promise<readonly Row[]> => {
    const command = script('adopt/query.sh', ...login, text, ...names);
    const lines = linesOf((await readSections(place, { rows: command }))('rows'));
    const rows = lines.flatMap((line) => shape.safeParse(jsonOf(line)).data ?? []);
    if (rows.length === names.length) return rows;
    // A row may have secrets.
    const detail = lastLines(lines.filter((line) => !line.startsWith('{')).join('\n'), 3) || 'unexpected result';
    throw new Refusal(ADOPT_ERRORS.cannotQuery({ host, detail }));
  };
  const [database] = await query(DATABASE, databaseSql(postmaster.version), ['postgres']);
  if (database === undefined) throw new Error('a query returns one row for each database');
  const contents = await query(CONTENTS, CONTENTS_SQL, database.databases);
  const all = (key: Exclude<keyof z.infer<typeof CONTENTS>, 'hasUnloggedTables'>): string[] => [
    ...new Set(contents.flatMap((each) => each[key])),
  ];
  const rulesOf = async (key: 'hba' | 'ident'): Promise<string> =>
    (await inlinedRules(decoded(database[key]), database.running[`${key}_file`] ?? '', filesOn(place))).join('\n');
  const section = await readSections(
    place,
    diskSections({ ...postmaster, ...database }, all('libraries'), all('dictionaries')),
  );
  return {
    ...postmaster,
    ...database,
    agent,
    errors: database.errors.length > 0 ? database.errors : [...linesOf(masked(section('startError')))],
    header: decoded(database.header).split('\n', 1).join(''),
    hba: await rulesOf('hba'),
    ident: await rulesOf('ident'),
    certificate: decoded(database.certificate),
    hasUnloggedTables: contents.some((each) => each.hasUnloggedTables),
    staleCollations: [...new Set([...database.staleCollations, ...all('staleCollations')])],
    locales: all('locales'),
    files: linesOf(section('files')),
    unreadable: linesOf(section('unreadable')),
    unwritable: linesOf(section('unwritable')),
    walLink: section('walLink'),
  };
}

/** The file that PostgreSQL loads for a library's name. */
export function libraryPath(name: string, version: number): string {
  return `${name.replace(/^(\$libdir\/|(?!\/))/, `/usr/lib/postgresql/${version}/lib/`).replace(/\.so$/, '')}.so`;
}

function diskSections(
  server: Postmaster & z.infer<typeof DATABASE>,
  libraries: readonly string[],
  dictionaries: readonly string[],
): Readonly<Record<string, string>> {
  const { version, dataDir, running } = server;
  const dir = shellQuote(dataDir);
  const files = [
    ...libraries.map((name) => shellQuote(libraryPath(name, version))),
    ...dictionaries.map(
      (name) => `/usr/share/postgresql/${version}/tsearch_data/${shellQuote(name)}.{dict,affix,stop,syn,ths,rules}`,
    ),
  ];
  const parse = shellCommand(
    `${server.binDir}/postgres`,
    '-C',
    'port',
    '-D',
    dataDir,
    `--config-file=${running['config_file']}`,
  );
  return {
    // An old database can have functions whose library was removed long ago.
    files: `for file in ${files.join(' ')}; do [ ! -e "$file" ] || echo "$file"; done`,
    unreadable: `runuser -u postgres -- find ${dir}/ ${dir}/pg_tblspc/*/PG_${version}_* -name pg_wal -prune \\
      -o -type f,d ! -readable -exec test -e {} ';' -print | head -n 5`,
    unwritable: `dirname ${shellCommand(...['config', 'hba', 'ident'].map((name) => running[`${name}_file`] ?? ''))} | sort -u |
      while read -r path; do [ ! -e "$path" ] || runuser -u postgres -- sh -c 'test -w "$0"' "$path" || echo "$path"; done`,
    walLink: `readlink ${dir}/pg_wal`,
    // pg_file_settings shows the same error for a setting that needs a restart, and for one that would make the restart fail.
    startError: `ulimit -s hard; output=$(runuser -u postgres -- ${parse} 2>&1) || sed -n '1{s/^.*:  //;p}' <<< "$output"`,
  };
}

/** postgres can choose these paths, so they are read with its rights. */
function filesOn(place: Place): RuleFiles {
  const run = async (program: string, path: string): Promise<string | undefined> => {
    const command = `text=$(runuser -u postgres -- ${program} ${shellQuote(path)} | base64 -w0) && echo ":$text"`;
    const output = (await readSections(place, { output: command }))('output');
    return output === '' ? undefined : decodeText(Buffer.from(output.slice(1), 'base64'), path);
  };
  return { read: (path) => run('cat', path), list: async (dir) => linesOf((await run('ls -pL', dir)) ?? '') };
}

/** Asks the agent's own command, which can read its store. Throws Refusal if that fails. */
export async function readOldCluster(
  place: Place,
  { program, configPath }: OldAgent,
): Promise<{ readonly members: readonly OldMember[]; readonly config: JsonRecord }> {
  const command = shellCommand(`${program}ctl`, '-c', configPath);
  const ctl = `timeout 60 runuser -u postgres -- ${command}`;
  const section = await readSections(place, { members: `${ctl} list --format json`, config: `${ctl} show-config` });
  const rows = MEMBERS.safeParse(jsonOf(section('members'))).data ?? [];
  const config = readYaml(section('config'), 'show-config').map;
  if (config === undefined || !rows.some(({ Role }) => Role === 'Leader')) {
    const reason = `"${command} list" fails, or shows no primary`;
    const remedy = 'repair the cluster; a standby cluster must be promoted first';
    throw new Refusal(ADOPT_ERRORS.unsupported({ host: hostLabel(place.host), reason, remedy }));
  }
  const names = rows.map(({ Host: name }) => name.replace(/^([^:]+):\d+$/, '$1'));
  const resolved = await readSections(place, Object.fromEntries(names.map(resolveScript).entries()));
  const members = rows.map(({ Member, Role, State }, index) => ({
    name: Member,
    address: resolved(String(index)) || place.host.address,
    isLeader: Role === 'Leader',
    isRunning: ['running', 'streaming', 'in archive recovery'].includes(State),
  }));
  return { members, config };
}

/** Prints nothing for a loopback address, which is what Debian gives a host's own name. */
export function resolveScript(name: string): string {
  return `getent ahosts -- ${shellQuote(name)} | awk '$1 !~ /^(127\\.|::1$)/ {print $1; exit}'`;
}
