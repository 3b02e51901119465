// `npm run docs:config`: writes config.schema.json and docs/reference/config.md from the schema. `--check` only compares.
import { readFileSync } from 'node:fs';
import { VARIABLES } from '../src/config/sources/environment-variables.ts';
import { configJsonSchema } from '../src/config/settings/json-schema.ts';
import { effectOf } from '../src/config/settings/takes-effect.ts';
import {
  COMMAND_LINE_PARAMETERS,
  WAL_KEEP_SEGMENTS,
  WAL_KEEP_SIZE,
} from '../src/core/settings/controlled-parameters.ts';
import { at, table, writeOrCheck } from './generated.mjs';

const versions = Object.entries(JSON.parse(readFileSync(at('scripts/patroni-versions.json'), 'utf8')));
const SINCE = new Map(versions.flatMap(([version, keys]) => keys.map((key) => [key, version])));
const TYPES = { string: 'text', object: 'map', array: 'list', number: 'duration' };
const DCS = 'bootstrap.dcs.';

function leaves({ properties }, path = []) {
  return Object.entries(properties).flatMap(([key, schema]) =>
    schema.properties === undefined ? [[[...path, key].join('.'), schema]] : leaves(schema, [...path, key]),
  );
}

/** Numbers and booleans may be written as text too, which is not worth a word each time. */
function typeOf(schema) {
  if (schema.enum !== undefined)
    return [...new Set(schema.enum.filter(Boolean).map((word) => word.toLowerCase()))].join(', ');
  if (schema.anyOf !== undefined) return schema.anyOf.map(typeOf).filter(Boolean).join(' or ');
  const types = [schema.type].flat().filter((type, index) => type !== 'null' && (index === 0 || type !== 'string'));
  return types.map((type) => TYPES[type] ?? type).join(' or ');
}

function unitOf(key) {
  if (/(ttl|timeout|loop_wait|backoff|safety_margin)$/.test(key)) return 's';
  return /^maximum_lag|file_size$/.test(key) ? 'bytes' : '';
}

function since(key) {
  if (key.startsWith('kornak')) return 'Kornak only';
  const found = SINCE.get(key) ?? SINCE.get(key.replace(/(superuser|replication|rewind)\./, '*.'));
  return found ?? (key.includes('.') ? since(key.slice(0, key.lastIndexOf('.'))) : '?');
}

function keyTable(keys, effect) {
  const rows = keys.map(([key, schema]) => [
    `\`${key}\``,
    typeOf(schema),
    schema.default === undefined ? '' : `\`${schema.default}\``,
    unitOf(key),
    schema.minimum ?? schema.anyOf?.[0].minimum ?? '',
    effect(key),
    since(key),
    schema.description,
  ]);
  return table(['key', 'type', 'default', 'unit', 'minimum', 'in force after', 'in Patroni since', 'meaning'], rows);
}

function page(schema) {
  const all = leaves(schema);
  const local = all.filter(([key]) => !key.startsWith(DCS));
  const shared = all.filter(([key]) => key.startsWith(DCS)).map(([key, each]) => [key.slice(DCS.length), each]);
  const sharedOnly = shared.filter(
    ([key]) => !key.startsWith('postgresql.') || local.every(([other]) => other !== key),
  );
  const controlled = [...COMMAND_LINE_PARAMETERS, WAL_KEEP_SIZE, WAL_KEEP_SEGMENTS].map((rule) => [
    `\`${rule.name}\``,
    `\`${rule.fallback}\``,
    rule.accepted,
    COMMAND_LINE_PARAMETERS.includes(rule) ? 'restart of PostgreSQL' : 'the change',
  ]);
  const variables = Object.entries(VARIABLES).map(([name, { path, kind }]) => [
    `\`${name}\``,
    `\`${path.join('.')}\``,
    kind,
  ]);
  return `# Configuration reference

Every key. How they are merged, tried and reloaded, and where Kornak differs from Patroni: [Changing the configuration](../operate/configuration.md).
Written by \`npm run docs:config\`. Versions are from Patroni's release notes up to 4.1.1; \`?\` where those do not say.

For completion in an editor, begin a file with \`# yaml-language-server: $schema=PATH/config.schema.json\`; the package has it at its top.

## A member's file

${keyTable(local, effectOf)}

A section that \`bootstrap.method\` names has \`command\`, \`no_params\`, \`keep_existing_recovery_conf\` and \`recovery_conf\`. One that
\`create_replica_methods\` names has \`command\`, \`no_params\`, \`no_leader\` and \`keep_data\`. Further keys of either become \`--key=value\`.

## The dynamic configuration

\`/config\` in the store, and \`bootstrap.dcs\` before there is one. It also takes every key of \`postgresql\` above but \`listen\`,
\`connect_address\`, \`proxy_address\`, \`data_dir\`, \`config_dir\`, \`pgpass\` and \`authentication\`.

${keyTable(sharedOnly, () => 'the change')}

## Parameters that only the dynamic configuration sets

${table(['parameter', 'default', 'accepted', 'in force after'], controlled)}

\`listen_addresses\`, \`port\` and \`cluster_name\` come from \`postgresql.listen\` and \`scope\`. Of all other parameters Kornak has no table:
it asks the installed PostgreSQL.

## Versions of PostgreSQL

12 to 18. All tests run on 15. The others are tried for configuration, start, streaming, a pending restart, switchover, failover and stop
(\`test/long/config/versions.test.ts\`), and for nothing else. Version 12 changes its upstream only by a restart, which a failover
waits for.

## Environment variables

Each with \`PATRONI_\` or \`KORNAK_\` before it; the latter wins. \`CONFIGURATION\` is a whole file, beside which the others do not count.

${table(['variable', 'key', 'read as'], variables)}
`;
}

const schema = configJsonSchema();
writeOrCheck('docs:config', {
  'config.schema.json': `${JSON.stringify(schema, null, 2)}\n`,
  'docs/reference/config.md': page(schema),
});
