import { expect, test } from 'vitest';
import { decodeDynamicConfig } from '../../../src/core/settings/dynamic-config.ts';
import { finding, formatFinding } from '../../../src/config/finding.ts';
import { CONFIG_ERRORS } from '../../../src/errors/config.ts';

const at = { kind: 'file', file: 'f.yml', line: 3, column: 5 } as const;

test('a finding is one line with its path, value, reason, remedy, position and code', () => {
  const found = finding({
    kind: 'invalidValue',
    path: ['a', 'b'],
    value: 'x\ny',
    reason: 'is wrong',
    remedy: 'write z',
    location: at,
    severity: 'error',
  });
  expect(formatFinding(found)).toBe('a.b: x\\ny: is wrong; write z (f.yml line 3 column 5) [KN3102]');
});

test('an error without a remedy shows the hint from the catalog', () => {
  const found = finding({ kind: 'missingKey', path: ['a'], reason: 'is required', severity: 'error' });
  expect(formatFinding(found)).toBe(`a: is required; ${CONFIG_ERRORS.missingKey.template.hint} [KN3101]`);
});

const HIDDEN: readonly (readonly [readonly string[], unknown])[] = [
  [['postgresql', 'authentication', 'superuser', 'password'], 'geheim'],
  [['restapi', 'keyfile_password'], 'geheim'],
  [['restapi', 'authentication'], 'geheim'],
  [['postgresql', 'recovery_conf', 'primary_conninfo'], 'password=geheim'],
  [['consul', 'token'], 'geheim'],
  [['zookeeper', 'auth_data', 'x'], 'geheim'],
  [['etcd3', 'url'], 'https://user:geheim@host'],
  [['etcd3', 'url'], 'https://user:gehe/geheim@x@host'],
  [['postgresql', 'pre_promote'], '/may --db-password geheim'],
  [['postgresql', 'recovery_conf', 'restore_command'], "PGPASSWORD='geheim x' fetch %f %p"],
  [['restapi', 'http_extra_headers', 'Authorization'], 'Basic geheim'],
];

test.each(HIDDEN)('%j does not show its secret', (path, value) => {
  expect(finding({ kind: 'invalidValue', path, value, reason: '', severity: 'error' }).value).not.toContain('geheim');
});

test('secrets are masked in the reason and the remedy', () => {
  const found = finding({
    kind: 'invalidValue',
    path: [],
    reason: '"http://u:geheim@a" is no host',
    remedy: 'token=geheim',
    severity: 'error',
  });
  expect(JSON.stringify(found)).not.toContain('geheim');
});

test('secrets are masked in warnings about the dynamic configuration', () => {
  const { warnings } = decodeDynamicConfig({ postgresql: { parameters: 'password=geheim' }, kornak: 'token=geheim' });
  expect(warnings).toHaveLength(2);
  expect(warnings.join()).not.toContain('geheim');
});

test('the path of the password file is not masked', () => {
  expect(
    finding({ kind: 'invalidValue', path: ['postgresql', 'pgpass'], value: '/p', reason: '', severity: 'error' }).value,
  ).toBe('/p');
});
