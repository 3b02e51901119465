import { describe, expect, it } from 'vitest';
import { checkPassword, isVerifierOf, scramVerifier } from '../../../src/postgres/access/sql/password-verifier.ts';
import { withScalar } from '../../../src/features/admin/secrets/password-edits.ts';
import { choosePasswords, rolesToRotate } from '../../../src/features/admin/secrets/new-passwords.ts';

describe('replacing a password in YAML', () => {
  const replaced = (yaml: string): string | undefined => withScalar(yaml, ['role', 'password'], `н"е\\w`);
  const quoted = String.raw`"н\"е\\w"`;

  it.each([
    ['# note\nrole:\n  password: OLD # why\nother:   1\n', 'old'],
    ['role: {username: a, password: OLD}\n', "'o''ld'"],
    ['\ufeffrole:\r\n  password: OLD\r\n  username: a\r\n', '"old"'],
    ['role:\n  password: OLD\n  username: a\n', '>-\n    old'],
    ['{"role": {"password": OLD}}', '123'],
  ])('keeps every other byte of %j', (template, old) => {
    expect(replaced(template.replace('OLD', old))).toBe(template.replace('OLD', quoted));
  });

  it.each([
    'role:\n  password: &shared old\napi:\n  password: *shared\n',
    'role: &shared\n  password: old\napi: *shared\n',
    'base: &base\n  password: old\nrole:\n  <<: *base\n',
    'secret: &secret old\nrole:\n  password: *secret\n',
  ])('is refused if the value is shared, as in %j', (yaml) => {
    expect(replaced(yaml)).toBeUndefined();
  });
});

describe('choosing what to rotate', () => {
  const usernames = { superuser: 'postgres', replication: 'replicator', rewind: 'postgres' };

  it('gives two roles of one user the same password', async () => {
    const roles = rolesToRotate(['rewind'], new Map([['a', usernames]]));
    const { superuser, replication, rewind } = await choosePasswords(roles);
    expect([superuser?.length, replication, rewind]).toEqual([33, undefined, superuser]);
  });

  it('leaves out a role that has no password on any member', () => {
    expect(rolesToRotate(['superuser', 'replication'], new Map([['a', { replication: 'r' }]]))).toEqual({
      replication: 'r',
    });
  });

  it('refuses a role on which the members disagree', () => {
    const members = new Map([
      ['a', usernames],
      ['b', { ...usernames, replication: 'other' }],
    ]);
    expect(() => rolesToRotate(['replication'], members)).toThrow('a has replicator, b has other');
  });
});

describe('passwords', () => {
  it('match only their own verifier', () => {
    const verifier = scramVerifier('пароль');
    expect([isVerifierOf(verifier, 'пароль'), isVerifierOf(verifier, 'Пароль')]).toEqual([true, false]);
    expect(scramVerifier('пароль')).not.toBe(verifier);
  });

  it.each(['', 'two\nlines', 'a\u00a0b', 'soft\u00adhyphen', 'и\u0306', '\ufffd', 'x'.repeat(1001)])(
    'must not be %j',
    (password) => {
      expect(() => checkPassword(password)).toThrow('the password cannot be used');
    },
  );
});
