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
  if (key.startsWith('kornak')) return 'Kornak only';
  const found = SINCE.get(key) ?? SINCE.get(key.replace(/(superuser|replication|rewind)\./, '*.'));
  return found ?? (key.includes('.') ? since(key.slice(0, key.lastIndexOf('.'))) : '?');
}

function keyTable(entries, effect) {
  const rows = entries.map((entry) => [
    `\`${entry.name}\``,
    typeOf(entry),
    defaultOf(entry),
    entry.unit ?? '',
    entry.min ?? '',
    effect ?? entry.effect,
    since(entry.name),
    entry.description,
  ]);
  return table(['key', 'type', 'default', 'unit', 'minimum', 'takes effect', 'in Patroni since', 'meaning'], rows);
}

function page() {
  const declared = new Set(Object.values(DYNAMIC_SETTINGS).map(({ key }) => key));
  const dynamic = DYNAMIC_CATALOG.filter(({ name, path }) => path[0] !== 'postgresql' || declared.has(name));
  const controlled = [...COMMAND_LINE_PARAMETERS, WAL_KEEP_SIZE, WAL_KEEP_SEGMENTS].map((rule) => [
    `\`${rule.name}\``,
    `\`${rule.fallback}\``,
    rule.accepted,
    COMMAND_LINE_PARAMETERS.includes(rule) ? 'PostgreSQL restart' : 'immediately',
  ]);
  const variables = Object.entries(VARIABLES).map(([name, { path, kind }]) => [
    `\`${name}\``,
    `\`${path.join('.')}\``,
    kind,
  ]);
  return `# Configuration reference

The settings of a member, and of the cluster in etcd. Setup derives them from [the cluster file](cluster-file.md). [Changing the configuration](../operate/configuration.md) explains how settings are merged, tested and reloaded.
\`npm run generate\` generates this page. Patroni versions come from its release notes up to 4.1.1, and \`?\` means that those do not say.

For completion in an editor, start a file with \`# yaml-language-server: $schema=PATH/config.schema.json\`. The schema is in the package's top directory.

## A member's file

${keyTable(LOCAL_CATALOG)}

The section named by \`bootstrap.method\` takes \`command\`, \`no_params\`, \`keep_existing_recovery_conf\` and \`recovery_conf\`. A section named in
\`create_replica_methods\` takes \`command\`, \`no_params\`, \`no_leader\` and \`keep_data\`. Any other key of these sections is passed as \`--key=value\`.

## The dynamic configuration

These settings are stored in \`/config\` in etcd, and \`bootstrap.dcs\` gives their initial values. \`/config\` also accepts every \`postgresql\` key above except \`listen\`,
\`connect_address\`, \`proxy_address\`, \`data_dir\`, \`config_dir\`, \`pgpass\` and \`authentication\`.

${keyTable(dynamic, 'immediately')}

## Parameters that only the dynamic configuration sets

${table(['parameter', 'default', 'accepted', 'takes effect'], controlled)}

\`listen_addresses\`, \`port\` and \`cluster_name\` come from \`postgresql.listen\` and \`scope\`. Kornak checks all other parameters
against the installed PostgreSQL. From PostgreSQL 19 on, \`max_locks_per_transaction\` defaults to 128.

## Versions of PostgreSQL

12 to 19: see [the tested versions](tested-versions.md). Version 12 changes its upstream only by a restart, which a failover
waits for. With any other version, the agent runs and logs warning \`KN5017\`.

## Environment variables

Prefix each name with \`PATRONI_\` or \`KORNAK_\`. If both are set, \`KORNAK_\` wins. \`CONFIGURATION\` holds a whole file, and the other variables are then ignored.

${table(['variable', 'key', 'read as'], variables)}
`;
}

export const CONFIG_FILES = {
  'config.schema.json': `${JSON.stringify(configJsonSchema(), null, 2)}\n`,
  'cluster.schema.json': `${JSON.stringify(clusterJsonSchema(), null, 2)}\n`,
  'docs/reference/config.md': page(),
  'docs/reference/cluster-file.md': clusterFilePage(),
};
