// Generates the schemas and references of both configuration files from the setting declarations.
import { readFileSync } from 'node:fs';
import { VARIABLES } from '../src/config/sources/environment-variables.ts';
import { DYNAMIC_CATALOG, LOCAL_CATALOG } from '../src/config/settings/catalog.ts';
import { configJsonSchema } from '../src/config/settings/json-schema.ts';
import { DYNAMIC_SETTINGS } from '../src/core/settings/dynamic-settings.ts';
import {
  COMMAND_LINE_PARAMETERS,
  WAL_KEEP_SEGMENTS,
  WAL_KEEP_SIZE,
} from '../src/core/settings/controlled-parameters.ts';
import { clusterJsonSchema } from '../src/setup/cluster-file/json-schema.ts';
import { clusterFilePage } from './docs-cluster-file.mjs';
import { at, table } from './generated.mjs';

const versions = Object.entries(JSON.parse(readFileSync(at('scripts/patroni-versions.json'), 'utf8')));
const SINCE = new Map(versions.flatMap(([version, keys]) => keys.map((key) => [key, version])));

function typeOf({ choices, types }) {
  return choices?.join(', ') ?? types.map((type) => (type === 'lines' ? 'list' : type)).join(' or ');
}

function defaultOf(entry) {
  const text =
    typeof entry.default === 'object' ? Object.values(entry.default).join(', ') : String(entry.default ?? '');
  return text === '' ? '' : `\`${text}\``;
}

function since(key) {
  if (key.startsWith('kornak') || key.endsWith('password_file')) return undefined;
  const found = SINCE.get(key) ?? SINCE.get(key.replace(/(superuser|replication|rewind)\./, '*.'));
  return found ?? (key.includes('.') ? since(key.slice(0, key.lastIndexOf('.'))) : undefined);
}

/** Keys that repeat those of another section. The page describes them once. */
const SAME_AS = [
  ['postgresql.authentication.replication', 'postgresql.authentication.superuser'],
  ['postgresql.authentication.rewind', 'postgresql.authentication.superuser'],
  ...['repository', 'schedule', 'retention', 'drill'].map((key) => [
    `kornak.backup.second.${key}`,
    `kornak.backup.${key}`,
  ]),
];

const LOCAL = new Map(LOCAL_CATALOG.map((entry) => [entry.name, entry]));
const DYNAMIC = new Map(DYNAMIC_CATALOG.map((entry) => [entry.name, entry]));

function valueOf(entry) {
  const limits = [entry.unit, entry.min === undefined ? '' : `at least ${entry.min}`].filter(Boolean).join(', ');
  return limits === '' ? typeOf(entry) : `${typeOf(entry)} (${limits})`;
}

function isAlike(entry, other) {
  const factsOf = (each) => [valueOf(each), defaultOf(each), each.description].join();
  return other !== undefined && factsOf(entry) === factsOf(other);
}

function isRepeated(entry) {
  const { name } = entry;
  return SAME_AS.some(([copy, of]) => name.startsWith(`${copy}.`) && isAlike(entry, LOCAL.get(name.replace(copy, of))));
}

function keyRow(entry, notes) {
  const version = since(entry.name)?.replace('?', '');
  const meaning = [entry.description, ...notes, version && `_Patroni ${version}._`].filter(Boolean).join(' ');
  return [`\`${entry.name}\``, valueOf(entry), defaultOf(entry), meaning];
}

const keyTable = (rows) => table(['Key', 'Type', 'Default', 'Meaning'], rows);

function localRow(entry) {
  const isFileOnly = entry.path[0] === 'kornak' && !DYNAMIC.has(entry.name);
  return keyRow(entry, [
    entry.effect !== 'reload' && `**Takes effect: ${entry.effect}.**`,
    isFileOnly && '**File only.**',
  ]);
}

function sectionOf({ path }) {
  if (path[0] === 'kornak' && path.length > 2) return `kornak.${path[1]}`;
  return path.length === 1 ? 'Top level' : path[0];
}

function localSections() {
  const entries = LOCAL_CATALOG.filter((entry) => !isRepeated(entry));
  return [...new Set(entries.map(sectionOf))].map((name) => {
    const rows = entries.filter((entry) => sectionOf(entry) === name).map(localRow);
    const copies = SAME_AS.filter(([copy]) => sectionOf({ path: copy.split('.') }) === name);
    const notes = copies.map(([copy, of]) => `\`${copy}\` takes the same keys as \`${of}\`.`);
    return [`### ${name}`, ...notes, keyTable(rows)].join('\n\n');
  });
}

const isNamedAfterKey = ([name, { path }]) =>
  path
    .join('_')
    .replace(/^kornak_/, '')
    .toUpperCase() === name;

/** Only a variable that is not named after its key gets a row. */
function variablesText() {
  const variables = Object.entries(VARIABLES).filter(([name]) => !/^(REPLICATION|REWIND)_/.test(name));
  const names = variables.filter(isNamedAfterKey).map(([name]) => `\`${name}\``);
  const rows = variables
    .filter((variable) => !isNamedAfterKey(variable))
    .map(([name, { path }]) => [`\`${name}\``, `\`${path.join('.')}\``]);
  return `A variable has the type of its key. These are named after it, as \`RESTAPI_LISTEN\` is after \`restapi.listen\`, and \`LEADER_TTL\` after \`kornak.leader_ttl\`:

${names.join(', ')}.

${table(['variable', 'key'], rows)}`;
}

function page() {
  const declared = new Set(Object.values(DYNAMIC_SETTINGS).map(({ key }) => key));
  const dynamic = DYNAMIC_CATALOG.filter(({ name, path }) => path[0] !== 'postgresql' || declared.has(name))
    .filter((entry) => !isAlike(entry, LOCAL.get(entry.name)))
    .map((entry) => keyRow(entry, []));
  const controlled = [...COMMAND_LINE_PARAMETERS, WAL_KEEP_SIZE, WAL_KEEP_SEGMENTS].map((rule) => [
    `\`${rule.name}\``,
    `\`${rule.fallback}\``,
    rule.accepted,
    COMMAND_LINE_PARAMETERS.includes(rule) ? 'PostgreSQL restart' : 'immediately',
  ]);
  return `# Configuration reference

The settings of a member, and of the cluster in etcd. Setup derives them from [the cluster file](cluster-file.md). [Changing the configuration](../operate/configuration.md) explains how settings are merged, tested and reloaded.
\`npm run generate\` generates this page. A note such as _Patroni 2.0_ names the version that introduced a key, if its release notes up to 5.0.0 say so. Patroni has none of the \`kornak\` keys.

For completion in an editor, start a file with \`# yaml-language-server: $schema=PATH/config.schema.json\`. The schema is in the package's top directory.

## A member's file

A change takes effect at a reload, unless its row says otherwise.

The section named by \`bootstrap.method\` takes \`command\`, \`no_params\`, \`keep_existing_recovery_conf\` and \`recovery_conf\`. A section named in
\`create_replica_methods\` takes \`command\`, \`no_params\`, \`no_leader\` and \`keep_data\`. Any other key of these sections is passed as \`--key=value\`.

${localSections().join('\n\n')}

## The dynamic configuration

These settings are stored in \`/config\` in etcd, and \`bootstrap.dcs\` gives their initial values. \`/config\` also accepts every \`postgresql\` key above except \`listen\`,
\`connect_address\`, \`proxy_address\`, \`data_dir\`, \`config_dir\`, \`pgpass\` and \`authentication\`, and every \`kornak\` key that is not marked "File only". Changes take effect immediately.

${keyTable(dynamic)}

## Parameters that only the dynamic configuration sets

${table(['parameter', 'default', 'accepted', 'takes effect'], controlled)}

\`listen_addresses\`, \`port\` and \`cluster_name\` come from \`postgresql.listen\` and \`scope\`. Kornak checks all other parameters
against the installed PostgreSQL. From PostgreSQL 19 on, \`max_locks_per_transaction\` defaults to 128.

## Versions of PostgreSQL

12 to 19: see [the tested versions](tested-versions.md). Version 12 changes its upstream only by a restart, which a failover
waits for. With any other version, the agent runs and logs warning \`KN5017\`.

## Environment variables

Prefix each name with \`PATRONI_\` or \`KORNAK_\`. If both are set, \`KORNAK_\` wins. \`CONFIGURATION\` holds a whole file, and the other variables are then ignored.
Each \`SUPERUSER_\` variable also exists for the other two roles, as in \`REPLICATION_PASSWORD\` and \`REWIND_USERNAME\`.

${variablesText()}
`;
}

export const CONFIG_FILES = {
  'config.schema.json': `${JSON.stringify(configJsonSchema(), null, 2)}\n`,
  'cluster.schema.json': `${JSON.stringify(clusterJsonSchema(), null, 2)}\n`,
  'docs/reference/config.md': page(),
  'docs/reference/cluster-file.md': clusterFilePage(),
};
