// The REST API's login if a member's file sets none. All members' files have the same database passwords, so all derive the same one.
import { pbkdf2Sync } from 'node:crypto';
import { Redacted } from '../core/model/redacted.ts';

interface Role {
  readonly password: Redacted<string> | undefined;
}

export interface DerivedLogin {
  readonly username: string;
  readonly password: Redacted<string>;
}

/** As in PostgreSQL's SCRAM, so a captured request is no better for guessing the passwords than a captured database login. */
const ITERATIONS = 4096;

/** A file is decoded again after every change of the dynamic configuration. */
let last: { readonly source: string; readonly login: DerivedLogin } | undefined;

/** Computed at its first use, because many commands call no member. */
class DerivedPassword extends Redacted<string> {
  readonly #salt: string;
  #derived: string | undefined;

  constructor(passwords: string, salt: string) {
    super(passwords);
    this.#salt = salt;
  }

  override reveal(): string {
    this.#derived ??= pbkdf2Sync(super.reveal(), this.#salt, ITERATIONS, 32, 'sha256').toString('hex');
    return this.#derived;
  }
}

/** Undefined if neither role has a password. Members of different releases must get the same result. */
export function derivedLogin(
  scope: string,
  { superuser, replication }: { readonly superuser?: Role | undefined; readonly replication?: Role | undefined },
): DerivedLogin | undefined {
  const passwords = [superuser, replication].map((role) => role?.password?.reveal() ?? '');
  if (passwords.every((password) => password === '')) return undefined;
  const source = JSON.stringify([scope, passwords]);
  if (last?.source !== source) {
    const password = new DerivedPassword(passwords.join('\n'), `kornak REST API ${scope}`);
    last = { source, login: { username: 'kornak', password } };
  }
  return last.login;
}
