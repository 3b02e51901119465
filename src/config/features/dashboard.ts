import { isRecord } from '../../core/basics/json-record.ts';
import { Redacted } from '../../core/model/redacted.ts';
import { refuse } from '../report.ts';
import { below, InvalidValue, kind, type Place, plainSection } from '../settings/declaration.ts';
import { absolutePath, hostPort, lines, oneOf, parseAnyText } from '../settings/kinds.ts';
import { type PasswordHash, passwordHashFrom } from '../values/password-hash.ts';

export interface DashboardUser {
  readonly name: string;
  readonly role: 'viewer' | 'operator';
  readonly password: Redacted<PasswordHash>;
}

export const DASHBOARD_PORT = 8009;

/** The name is sent in an HTTP header to reach the audit. */
export function parseUserName(value: unknown): string {
  const name = parseAnyText(value);
  if (/^[\w.@-]{1,64}$/.test(name)) return name;
  throw new InvalidValue('must be 1 to 64 ASCII letters, digits, dots, dashes, underscores or @ signs');
}

const userName = kind({ types: ['text'] }, parseUserName);

const passwordHash = kind({ types: ['text'], isSecret: true }, (value) => {
  const hash = typeof value === 'string' ? passwordHashFrom(value.trim()) : undefined;
  if (hash === undefined)
    throw new InvalidValue('must be a hash that "kornakctl hash-password" printed, not the password');
  return new Redacted(hash);
});

const USER_FIELDS = {
  name: userName({ key: 'name', isRequired: true, description: 'The login name.' }),
  role: oneOf('viewer', 'operator')({ key: 'role', default: 'viewer', description: 'What the user may do.' }),
  password: passwordHash({ key: 'password', isRequired: true, description: 'The hash of the password.' }),
};
const USER = plainSection(USER_FIELDS)({ key: 'user', isRequired: true, description: 'A user of the dashboard.' });

function parseUsers(value: unknown, place: Place): readonly DashboardUser[] {
  if (!Array.isArray(value)) throw new InvalidValue('must be a list');
  const names = new Set<unknown>();
  return value.map((entry: unknown, index) => {
    const at = below(place, String(index));
    const fields = isRecord(entry) ? entry : {};
    // The key is not shown, because `{password:x}` makes a secret part of it.
    if (Object.keys(fields).some((key) => !Object.hasOwn(USER_FIELDS, key)))
      refuse(at.report, 'invalidValue', { path: at.path, reason: 'may have only the keys name, role and password' });
    if (fields.name !== undefined && names.has(fields.name))
      refuse(at.report, 'invalidValue', { path: [...at.path, 'name'], reason: 'is already used by another user' });
    names.add(fields.name);
    return USER.decode(entry, at);
  });
}

export const DASHBOARD_SETTINGS = plainSection({
  listen: hostPort(DASHBOARD_PORT)({
    key: 'listen',
    fromEtcd: 'never',
    example: 'listen: 127.0.0.1:8009',
    description:
      'Address and port of the dashboard. Setting it turns the dashboard on. Any address but loopback needs users and TLS.',
  }),
  users: kind(
    { types: ['list'] },
    parseUsers,
  )({
    key: 'users',
    fromEtcd: 'never',
    example: 'users: [{name: alice, role: operator, password: HASH}]',
    description:
      'Who may log in: a list of name, role (viewer or operator) and password (from "kornakctl hash-password"). Without users, nobody can log in.',
  }),
  certFile: absolutePath({
    key: 'certfile',
    fromEtcd: 'never',
    description: 'Server certificate, in PEM format. On any address but loopback, it defaults to restapi.certfile.',
  }),
  keyFile: absolutePath({ key: 'keyfile', fromEtcd: 'never', description: 'Private key, if it is not in certfile.' }),
  hostNames: lines({
    key: 'host_names',
    fromEtcd: 'never',
    description:
      "Names under which browsers may open the dashboard, besides IP addresses, localhost, this machine's names and those in the certificate.",
  }),
})({
  key: 'dashboard',
  default: {},
  description: 'The web dashboard.',
});
