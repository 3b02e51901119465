import { expect, test } from 'vitest';
import { withoutLikelySecrets, withoutSecrets, withSecretsOf } from '../../../src/core/settings/hidden-secrets.ts';

const LDAP = 'host all all all ldap ldapbindpasswd=hunter2';
const STORED = { pg_hba: ['local all all peer', LDAP], 'my.api_key': 42, command: 'PGPASSWORD=hunter2 push' };

test('secrets are hidden by their key and by their form', () => {
  expect(withoutSecrets(STORED)).toEqual({
    pg_hba: ['local all all peer', 'host all all all ldap ldapbindpasswd=***'],
    'my.api_key': '***',
    command: 'PGPASSWORD=*** push',
  });
});

test('keys that only resemble secrets are shown', () => {
  const plain = { password_encryption: 'md5', ssl_key_file: 'k', pgpass: '/p', command: 'PGPASSFILE=/p push' };
  expect(withoutSecrets(plain)).toEqual(plain);
});

test.each([
  ['app.encryption_key', 'a', '***'],
  ['app.jwtSecret', 7, '***'],
  ['command', 'ENCRYPTION_KEY=a push --signing-key b %p', 'ENCRYPTION_KEY=*** push --signing-key *** %p'],
  ['command', 'curl -u backup:a -T %p host', 'curl -u backup:*** -T %p host'],
  ['command', `curl -sSu 'backup:a "b' --proxy-user c:'d e' host`, `curl -sSu 'backup:***' --proxy-user c:*** host`],
  ['command', 'curl -ubackup:a --user "b:c d" host', 'curl -ubackup:*** --user "b:***" host'],
  ['command', 'docker run -u 999:999 push', 'docker run -u 999:999 push'],
  ['ssl_key_file', 'server.key', 'server.key'],
])('a viewer reads %s = %s as %s, and tools get it as it is', (name, value, shown) => {
  expect(withoutLikelySecrets({ parameters: { [name]: value } })).toEqual({ parameters: { [name]: shown } });
  expect(withoutSecrets({ [name]: value })).toEqual({ [name]: value });
});

test('a masked configuration that is edited and written back keeps its secrets', () => {
  const given = withoutSecrets({ ...STORED, pg_hba: [LDAP], prefix: '*** ' });
  expect(withSecretsOf(STORED, given)).toEqual({ value: { ...STORED, pg_hba: [LDAP], prefix: '*** ' }, unknown: [] });
});

test('a mask in a changed value is reported instead of being written', () => {
  expect(withSecretsOf(STORED, { command: 'PGPASSWORD=*** pull' }).unknown).toEqual([
    'command: *** is a masked secret; replace it with the real value',
  ]);
});

test('an ampersand inside a secret does not end the mask', () => {
  const texts = ['ldapbindpasswd=ab&cd', 'h?token=ab&x=1', 'PASS=ab; push'];
  expect(withoutSecrets({ texts })).toEqual({ texts: ['ldapbindpasswd=***', 'h?token=***&x=1', 'PASS=***; push'] });
});

test.each(['pass', '--pass', 'a://', 'a.'])('masking terminates on %s repeated many times', (piece) => {
  const text = piece.repeat(100_000);
  expect(withoutSecrets({ text })['text'] === text).toBe(true);
});
