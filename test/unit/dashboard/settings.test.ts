import { describe, expect, test } from 'vitest';
import { DASHBOARD_SETTINGS } from '../../../src/config/features/dashboard.ts';
import { formatFinding } from '../../../src/config/finding.ts';
import type { Report } from '../../../src/config/report.ts';
import { EMPTY_DOCUMENT } from '../../../src/config/sources/config-document.ts';
import { passwordHashFrom } from '../../../src/config/values/password-hash.ts';
import { DASHBOARD_ERRORS } from '../../../src/errors/features/dashboard.ts';
import { exposureOf } from '../../../src/features/dashboard/exposure.ts';
import { printPasswordHash } from '../../../src/features/dashboard/cli/hash-password.ts';
import { LoginLimit } from '../../../src/features/dashboard/server/login-limit.ts';
import { isPassword } from '../../../src/features/dashboard/server/passwords.ts';
import { failure, FakeTerminal } from '../ctl/a-session.ts';

const ALICE = { name: 'alice', password: `scrypt:15:8:3:${'a'.repeat(22)}:${'b'.repeat(43)}` };

function decode(written: object) {
  const report: Report = { document: EMPTY_DOCUMENT, findings: [] };
  const settings = DASHBOARD_SETTINGS.decode(written, { path: ['kornak', 'dashboard'], report });
  return { settings, findings: report.findings.map(formatFinding).join('\n') };
}

describe('users', () => {
  test('are viewers by default', () => {
    expect(decode({ users: [ALICE] })).toMatchObject({ findings: '', settings: { users: [{ role: 'viewer' }] } });
  });

  test.each<[unknown, string]>([
    [[{ name: 'alice', password: 'hunter2' }], 'kornakctl hash-password'],
    [[{ ...ALICE, password: ALICE.password.replace(':15:', ':30:') }], 'kornakctl hash-password'],
    [[{ name: 'alice' }], 'is required'],
    [[{ ...ALICE, role: 'admin' }], 'viewer'],
    [[{ ...ALICE, name: 'a\tb' }], 'ASCII'],
    [[{ ...ALICE, 'pasword:hunter2': null }], 'only the keys'],
    [[ALICE, ALICE], 'already used'],
    [['alice:hunter2'], 'must be a map'],
    [{ alice: 'hunter2' }, 'must be a list'],
  ])('%j is refused', (users, reason) => {
    const { findings } = decode({ users });
    expect(findings).toContain(reason);
    expect(findings).not.toContain('hunter2');
  });
});

describe('the address', () => {
  const restapi = { certFile: '/api.crt', keyFile: undefined };
  const exposure = (written: object, tls?: typeof restapi) => exposureOf(decode(written).settings, tls);

  test('is loopback without users, even with TLS', () => {
    expect(exposure({ listen: '0.0.0.0:8009' }, restapi)).toMatchObject({
      address: { host: '127.0.0.1', port: 8009 },
      problem: { code: DASHBOARD_ERRORS.loopbackWithoutUsers.code },
    });
  });

  test('comes with a problem on loopback too, if nobody can log in', () => {
    expect(exposure({ listen: '127.0.0.1:8009' })?.problem?.code).toBe(DASHBOARD_ERRORS.noUsers.code);
  });

  test('is loopback without TLS, even with users', () => {
    expect(exposure({ listen: '*:8009', users: [ALICE] })).toMatchObject({
      address: { host: '127.0.0.1' },
      problem: { code: DASHBOARD_ERRORS.loopbackWithoutTls.code },
    });
  });

  test("is as configured with users and the REST API's certificate", () => {
    expect(exposure({ listen: '0.0.0.0', users: [ALICE] }, restapi)).toEqual({
      address: { host: '0.0.0.0', port: 8009 },
      tlsFiles: restapi,
    });
  });
});

describe('kornakctl hash-password', () => {
  test('prints a hash that matches only the password', async () => {
    const terminal = new FakeTerminal();
    terminal.files = { '-': 'пароль с пробелом\r\n' };
    await printPasswordHash(terminal, false);
    const hash = passwordHashFrom(terminal.text);
    expect(hash && [await isPassword('пароль с пробелом', hash), await isPassword('пароль', hash)]).toEqual([
      true,
      false,
    ]);
  });

  test.each([[['short']], [['long enough', 'long enogh']]])('refuses the answers %j', async (answers) => {
    await expect(printPasswordHash(new FakeTerminal(answers), true)).rejects.toMatchObject(
      failure(DASHBOARD_ERRORS.unusablePassword),
    );
  });
});

test('failed logins are limited for a minute, per user and per address', () => {
  const limit = new LoginLimit();
  const attempts = (count: number, user: (index: number) => string) =>
    Array.from({ length: count }, (_, index) => limit.take('a', user(index), 0));
  expect(attempts(6, () => 'alice')).toEqual([0, 0, 0, 0, 0, 60]);
  expect(attempts(16, (index) => `user${index}`).slice(-2)).toEqual([0, 60]);
  expect(limit.take('b', 'alice', 0)).toBe(0);
  expect(limit.take('a', 'alice', 60_000)).toBe(0);
});
