// The cluster file's keys for databases with their extensions, and for users.
import {
  below,
  type Declared,
  InvalidValue,
  kind,
  type LocalSetting,
  plainSection,
} from '../../config/settings/declaration.ts';
import { flag, integer, oneOf, parseMap, parseText } from '../../config/settings/kinds.ts';
import { isRecord } from '../../core/basics/json-record.ts';
import {
  type Collection,
  decodeNamed,
  keepingEmpty,
  listOf,
  type Named,
  parseSqlName,
  sqlName,
} from './value-kinds.ts';

const expand = (entry: unknown): ReturnType<typeof parseMap> => parseMap(entry ?? {});

function sqlObjects<Item>(item: LocalSetting<Item>, info: Declared & { default: unknown }): Collection<Named<Item>> {
  const declare = kind({ types: ['map'] }, (value, place) =>
    decodeNamed(value, place, { parseKey: parseSqlName, item, expand }),
  );
  return { ...declare(info), item };
}

function matching(pattern: RegExp, expected: string): (value: unknown) => string {
  return (value) => {
    const name = parseText(value);
    if (!pattern.test(name)) throw new InvalidValue(`must be ${expected}`);
    return name;
  };
}

const parseFileName = matching(/^\w[\w.-]{0,62}$/, 'one name of letters, digits, dots, hyphens and underscores');

const EXTENSION = plainSection({
  packages: keepingEmpty(
    listOf(matching(/^[a-z\d][a-z\d+.-]*[a-z\d]$/, 'the name of a Debian package'))({
      key: 'packages',
      example: 'postgresql-15-rum',
      description: "Its packages, if setup does not know them. The version in a name follows the cluster's.",
    }),
  ),
  preload: keepingEmpty(
    listOf(parseFileName)({
      key: 'preload',
      description: 'What it needs in shared_preload_libraries, if setup does not know that.',
    }),
  ),
})({ key: 'extension', default: {}, description: 'An extension.' });

const extensions = kind({ types: ['list', 'map', 'text'] }, (value, place) => {
  const map = isRecord(value) ? value : Object.fromEntries([value].flat().map((name) => [parseFileName(name), {}]));
  return decodeNamed(map, place, { parseKey: parseFileName, item: EXTENSION, expand });
});

const locale = kind(
  { types: ['text'] },
  matching(/^(C|[a-zA-Z]\w*(\.(UTF-8|utf-?8|UTF8))(@\w+)?)$/, 'C or a UTF-8 locale'),
);

const DATABASE = plainSection({
  owner: sqlName({ key: 'owner', description: "The user with an owner's rights. The default is the database's name." }),
  locale: locale({
    key: 'locale',
    example: 'en_US.UTF-8',
    description:
      "How a new database sorts text. Setup installs it on every node. An existing database keeps its own. The default is the cluster's, C.UTF-8.",
  }),
  extensions: {
    ...extensions({
      key: 'extensions',
      default: [],
      example: '[pg_trgm, postgis], or {pg_trgm: {}, rum: {packages: postgresql-15-rum}}',
      description: 'Extensions to install and create: a list of names, or a map.',
    }),
    item: EXTENSION,
  },
})({ key: 'database', default: {}, description: 'A database.' });

export const DATABASES_SECTION = sqlObjects(DATABASE, {
  key: 'databases',
  default: { app: {} },
  description: 'Databases to create, by name.',
});

function parseRoleSetting(name: string, value: unknown): string {
  if (!/^[a-z_]\w*(\.[a-z_]\w*)*$/i.test(name)) throw new InvalidValue('is not the name of a PostgreSQL parameter');
  if (/^(role|session_authorization)$/i.test(name)) throw new InvalidValue('is managed by setup');
  // An application may compare its own setting as text.
  if (name.includes('.') && (typeof value === 'number' || typeof value === 'boolean'))
    throw new InvalidValue('must be in quotes, because YAML changes values such as 0123, 1.10 and no');
  if (typeof value === 'boolean') return value ? 'on' : 'off';
  if (typeof value === 'number' || (typeof value === 'string' && !/\p{Cc}/u.test(value))) return String(value);
  throw new InvalidValue('must be one line of text, a number or a boolean; write a list as one text with commas');
}

const roleSettings = kind({ types: ['map'] }, (map, place): Readonly<Record<string, string>> => {
  const entries = Object.entries(parseMap(map)).map(([key, value]) => {
    const setting = kind({ types: ['text'] }, () => parseRoleSetting(key, value));
    return [key, setting({ key, isRequired: true, description: '' }).decode(value, below(place, key))] as const;
  });
  return Object.fromEntries(entries);
});

const USER = plainSection({
  database: sqlName({ key: 'database', description: "One of databases. A database's owner needs none." }),
  access: oneOf(
    'read-write',
    'read-only',
    'owner',
  )({
    key: 'access',
    description:
      "What the user may do in that database. The default is read-write. A second owner acts as the first, and has the first one's options unless it states its own.",
  }),
  canCreateDb: flag({ key: 'createdb', description: 'Whether the user may create databases, as test runners do.' }),
  canCreateRole: flag({
    key: 'createrole',
    description: 'Whether the user may create roles and manage those. It needs PostgreSQL 16 or later.',
  }),
  connectionLimit: integer({
    key: 'connection_limit',
    min: -1,
    max: 262_143,
    description: "The user's connections to each server. -1 means no limit.",
  }),
  settings: roleSettings({
    key: 'settings',
    example: '{statement_timeout: 30s}',
    description: "Defaults for the user's sessions. Those that are not listed are reset.",
  }),
})({ key: 'user', isRequired: true, description: 'A user.' });

export const USERS_SECTION = sqlObjects(USER, {
  key: 'users',
  default: {},
  description: "Further users to create, and the options of the databases' owners, by name.",
});
