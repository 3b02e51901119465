// Decides which of the source's settings the imported database gets, and names the others. Pure.
import { identifier, literal } from '../../../core/model/sql-quote.ts';

export interface Setting {
  /** In lower case. */
  readonly name: string;
  readonly value: string;
}

/** As a new session gets it. `source` and `context` are those of pg_settings. */
export interface SessionSetting extends Setting {
  readonly source: string;
  readonly context: string;
}

/** From ALTER ROLE, or from ALTER DATABASE if `role` is null. */
export interface StoredSetting extends Setting {
  readonly role: string | null;
}

export interface ServerSettings {
  readonly session: readonly SessionSetting[];
  /** Later ones take precedence. */
  readonly stored: readonly StoredSetting[];
}

export interface SettingsFacts {
  readonly source: ServerSettings;
  readonly here: ServerSettings;
  /** From the connection string. */
  readonly startup: readonly Setting[];
  readonly user: string;
  /** The source's roles that have an imported schema of their name. */
  readonly rolesWithSchema: readonly string[];
  /** The roles here that may get settings. */
  readonly ownRoles: readonly string[];
  /** Where a provider has put extensions. */
  readonly extensionSchemas: readonly string[];
}

export interface SettingsPlan {
  readonly carried: readonly StoredSetting[];
  /** The schemas in the user's search path, quoted for SQL. */
  readonly searchPath: readonly string[];
  readonly notes: readonly string[];
}

/** These change what a statement returns, or when it fails. Every user may set them. */
const BEHAVIOR = new Set(
  `timezone timezone_abbreviations datestyle intervalstyle lc_monetary lc_numeric lc_time search_path default_text_search_config
  statement_timeout lock_timeout transaction_timeout idle_in_transaction_session_timeout idle_session_timeout
  default_transaction_isolation default_transaction_deferrable bytea_output extra_float_digits xmlbinary xmloption
  array_nulls backslash_quote standard_conforming_strings transform_null_equals gin_fuzzy_search_limit`.split(/\s+/),
);
/** These would weaken commits, lock users out, or name something that is not imported. */
const NEVER =
  /^(default_transaction_read_only|synchronous_commit|default_tablespace|temp_tablespaces|\w+_preload_libraries)$/;
/** No application notices these, or they only mirror another setting. */
const UNNOTICED =
  /^(log_|track_|tcp_|wal_|vacuum_|transaction_(isolation|read_only|deferrable)$|(application_name|client_encoding|max_stack_depth|lc_messages|password_encryption)$)/;
export const USER = '"$user"';
const PATH_ITEM = /"(?:[^"]|"")*"|[^\s,]+/g;

function byName<T extends Setting>(settings: readonly T[]): ReadonlyMap<string, T> {
  return new Map(settings.map((setting) => [setting.name, setting]));
}

/** A name with a dot belongs to an extension or to the application. */
export function isCustom({ name }: Setting): boolean {
  return name.includes('.');
}

/** Whether a copy should get a stored setting. The server must also let users set it. */
export function isPortable(setting: StoredSetting): boolean {
  return !NEVER.test(setting.name) && (setting.role === null || BEHAVIOR.has(setting.name) || isCustom(setting));
}

/** The application's own settings often hold keys, so their values are not shown. */
export function settingText(setting: Setting & Partial<StoredSetting>): string {
  return `${setting.name}${isCustom(setting) ? '' : ` = ${setting.value || "''"}`}${setting.role ? ` for ${setting.role}` : ''}`;
}

function isSame(a: string, b: string | undefined): boolean {
  return a.replace(/^Etc\/UTC$/, 'UTC') === b?.replace(/^Etc\/UTC$/, 'UTC');
}

/** The owner can have another name here, and "$user" would then no longer find the user's schema. */
export function schemasOf(
  path: string,
  role: string,
  { rolesWithSchema }: Pick<SettingsFacts, 'rolesWithSchema'>,
): readonly string[] {
  const own = rolesWithSchema.includes(role) ? [identifier(role)] : [];
  const schemas = path.match(PATH_ITEM) ?? [];
  return schemas.flatMap((name) => (name === USER || name === '$user' ? [USER, ...own] : name));
}

/** The schema that one item of a search path names. */
export function schemaNamed(item: string): string {
  return item.startsWith('"')
    ? item.slice(1, -1).replaceAll('""', '"')
    : item.replaceAll(/[A-Z]/g, (it) => it.toLowerCase());
}

export function schemasIn(path: string): readonly string[] {
  return (path.match(PATH_ITEM) ?? []).map(schemaNamed);
}

/** The value for SET. Unlike SET FROM CURRENT, it does not make a superuser's session take the path first. */
export function pathLiterals(path: string): string {
  return schemasIn(path).map(literal).join(', ') || "''";
}

function searchPathOf(facts: SettingsFacts): readonly string[] {
  const given = byName(facts.startup).get('search_path');
  const { value = '', source } = byName(facts.source.session).get('search_path') ?? {};
  const added = given === undefined && source === 'default' ? facts.extensionSchemas : [];
  return [...schemasOf(given?.value ?? value, facts.user, facts), ...added];
}

interface Candidate extends StoredSetting {
  readonly isWanted: boolean;
}

/** The settings in which the user's session at the source differs from one here. They become defaults of the database. */
function ofUser(facts: SettingsFacts, path: string): readonly Candidate[] {
  const { source, user, startup } = facts;
  const here = byName(facts.here.session);
  const ofDatabase = byName(source.stored.filter(({ role }) => role === null));
  const ofServer = source.session.flatMap(({ name, value, source: origin }) => {
    const ours = here.get(name);
    if (UNNOTICED.test(name) || (origin === 'default' && (ours?.source ?? origin) === origin)) return [];
    // A limit that was chosen for this cluster stays if the source merely has none.
    return { name, value, isWanted: BEHAVIOR.has(name) && !(origin === 'default' && name.endsWith('_timeout')) };
  });
  const chosen = [...ofDatabase.values(), ...source.stored.filter(({ role }) => role === user), ...startup].map(
    (it) => ({
      ...it,
      isWanted: BEHAVIOR.has(it.name) || isCustom(it) || ofDatabase.has(it.name),
    }),
  );
  const overridden = byName(facts.here.stored);
  return [...byName([...ofServer, ...chosen, { name: 'search_path', value: path, isWanted: true }]).values()]
    .filter(({ name, value }) => ofDatabase.has(name) || overridden.has(name) || !isSame(value, here.get(name)?.value))
    .map(({ name, value, isWanted }) => ({ name, value, isWanted, role: null }));
}

function ofOtherRole(role: string, facts: SettingsFacts): readonly Candidate[] {
  const { stored } = facts.source;
  const shared = byName(stored.filter((it) => it.role === null)).get('search_path')?.value ?? `${USER}, public`;
  const implied = facts.rolesWithSchema.includes(role) ? [{ name: 'search_path', value: shared }] : [];
  return [...byName([...implied, ...stored.filter((it) => it.role === role)]).values()].map((it) => ({
    role,
    name: it.name,
    value: it.name === 'search_path' ? schemasOf(it.value, role, facts).join(', ') : it.value,
    isWanted: facts.ownRoles.includes(role) && isPortable({ ...it, role }),
  }));
}

function note(title: string, settings: readonly StoredSetting[]): readonly string[] {
  return settings.length === 0 ? [] : [`${title}: ${settings.map(settingText).join('; ')}.`];
}

/** The database's settings that the user overrides. If the application logs in as another role, it had these. */
function displaced({ source, user, startup }: SettingsFacts): readonly StoredSetting[] {
  const own = byName([...source.stored.filter(({ role }) => role === user), ...startup]);
  const shared = byName(source.stored.filter(({ role }) => role === null));
  return [...shared.values()].filter(({ name, value }) => (own.get(name)?.value ?? value) !== value);
}

export function planSettings(facts: SettingsFacts): SettingsPlan {
  const { source, here, user } = facts;
  const searchPath = searchPathOf(facts);
  const roles = new Set([...source.stored.flatMap(({ role }) => role ?? []), ...facts.rolesWithSchema]);
  const all = [
    ...ofUser(facts, searchPath.join(', ')),
    ...[...roles].flatMap((role) => (role === user ? [] : ofOtherRole(role, facts))),
  ];
  const known = byName([...source.session, ...here.session]);
  const isAllowed = (it: Setting): boolean =>
    !NEVER.test(it.name) && (known.has(it.name) ? known.get(it.name)?.context === 'user' : isCustom(it));
  const open = all.filter(({ name, role }) => !here.stored.some((it) => it.name === name && it.role === role));
  const carried = open.filter((it) => it.isWanted && isAllowed(it));
  const winners = here.stored.filter(({ name, value, role }) => {
    const theirs =
      all.findLast((it) => it.name === name && (it.role ?? role) === role) ?? byName(source.session).get(name);
    return theirs !== undefined && !isSame(value, theirs.value);
  });
  const notes = [
    ...note("These settings of the source become the database's defaults", carried),
    ...note(
      'These settings of the source are not carried over',
      open.filter((it) => !carried.includes(it)),
    ),
    ...note(`The settings of ${user} replace these, which the source's other users have`, displaced(facts)),
    ...note("These settings of this cluster stay, and override the source's", winners),
  ];
  return { carried, searchPath: searchPath.filter((name) => name !== USER), notes };
}
