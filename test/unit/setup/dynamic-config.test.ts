import { expect, test } from 'vitest';
import type { JsonRecord } from '../../../src/core/basics/json-record.ts';
import { configPatch, initialConfig, parametersIn } from '../../../src/setup/render/dynamic-config.ts';
import { blueprintOf, refusalOf, specOf } from './fixtures.ts';

const CHECK = { client_connection_check_interval: '2s' };
const fileWith = (text = '') => blueprintOf(specOf([1, 2, 3], text));
const configWith = (parameters: JsonRecord) => ({ postgresql: { parameters } });

test('an existing cluster gets keepalives, and none of the defaults for new clusters', () => {
  expect(configPatch({ ttl: 30 }, fileWith())).toEqual(
    configWith({ tcp_keepalives_idle: 10, tcp_keepalives_interval: 5, tcp_keepalives_count: 3, ...CHECK }),
  );
});

test("a cluster's own keepalives stay, whether they are in /config or in the file", () => {
  const file = fileWith('postgresql: {parameters: {tcp_keepalives_count: 9}}');
  expect(configPatch(configWith({ TCP_Keepalives_Idle: 0 }), file)).toEqual(
    configWith({ tcp_keepalives_interval: 5, tcp_keepalives_count: 9, ...CHECK }),
  );
});

test.each([
  [16, '', 'logical', undefined],
  [17, '', 'logical', 'on'],
  [17, 'wal_level: replica', 'replica', undefined],
])('a new cluster of version %i with {%s} carries logical slots', (version, stated, walLevel, slotSync) => {
  const file = fileWith(`postgresql: {parameters: {${stated}}}`);
  const config = initialConfig({ ...file, fixed: { ...file.fixed, 'postgresql.version': version } });
  expect(config).toMatchObject({ kornak: { carry_logical_slots: true }, ...configWith({ wal_level: walLevel }) });
  expect(parametersIn(config)['sync_replication_slots']).toBe(slotSync);
});

test('the file replaces a default in any letter case', () => {
  const parameters = parametersIn(initialConfig(fileWith('postgresql: {parameters: {Log_Temp_Files: 1GB}}')));
  const names = Object.keys(parameters).filter((name) => name.toLowerCase() === 'log_temp_files');
  expect(names.map((name) => parameters[name])).toEqual(['1GB']);
});

test.each([
  ['2min', 120],
  ['0', 0],
])('max_read_lag: %s replaces the default', (text, seconds) => {
  const patch = configPatch(initialConfig(fileWith()), fileWith(`proxy: {max_read_lag: ${text}}`));
  expect(patch).toEqual({ kornak: { max_read_lag: seconds } });
});

test.each(['-1', '16MB', 'soon'])('max_read_lag cannot be %s', (text) => {
  expect(refusalOf(() => fileWith(`proxy: {max_read_lag: ${text}}`))?.code).toBe('KN0801');
});

test.each([
  ['%m [%p] %q%u@%d %h ', '', '%m [%p] %q%h '],
  ['%m [%p] %q%u@%d ', '', '%m [%p] %q%h '],
  ['%t %u ', '', undefined],
  ['%m [%p] %q%u@%d %h ', "postgresql: {parameters: {log_line_prefix: '%m [%p] %q%u@%d %h '}}", undefined],
  ['%m [%p] %q%u@%d ', "adopt: {system_identifier: '7431234567890123456'}", undefined],
])("the log prefix '%s' is replaced only if setup chose it", (prefix, text, replacement) => {
  const patch = configPatch(configWith({ log_line_prefix: prefix }), fileWith(text));
  expect(parametersIn(patch)['log_line_prefix']).toBe(replacement);
});
