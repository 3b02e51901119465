// postgresql.authentication: the database roles that the agent connects as.
import { userInfo } from 'node:os';
import type { Redacted } from '../../core/model/redacted.ts';
import { type Kind, type LocalSetting, plainSection, section } from '../settings/declaration.ts';
import { fileOf, oneLineSecret, oneOf, text } from '../settings/kinds.ts';

/** A PostgreSQL role and how to connect as it. */
export interface Credentials {
  readonly username: string;
  readonly password: Redacted<string> | undefined;
  readonly sslPassword: Redacted<string> | undefined;
  /** The other connection parameters, by their libpq names. */
  readonly options: Readonly<Record<string, string>>;
}

/** libpq's default user. An agent that runs as root runs PostgreSQL's programs under another account, normally postgres. */
function systemUser(): string {
  try {
    const { uid, username } = userInfo();
    return uid === 0 ? 'postgres' : username;
  } catch {
    // Containers often run under a user id that has no name.
    return 'postgres';
  }
}

/** `prefix` is the first part of the names of the role's environment variables. */
function role(prefix: string, isNameRequired = false): Kind<Credentials> {
  const named = (key: string, description: string) => ({ key, env: `${prefix}_${key.toUpperCase()}`, description });
  const option = (key: string, meaning: string): LocalSetting<string | undefined> =>
    text(named(key, `${meaning}, as in libpq.`));
  const settings = {
    username: text(
      isNameRequired
        ? { ...named('username', 'Name of the role.'), isRequired: true }
        : named('username', "Name of the role. The default is the agent's operating system user."),
    ),
    password: oneLineSecret(named('password', 'Password of the role.')),
    sslmode: oneOf(
      'disable',
      'allow',
      'prefer',
      'require',
      'verify-ca',
      'verify-full',
    )(named('sslmode', 'TLS mode, as in libpq.')),
    sslcert: option('sslcert', 'Client certificate'),
    sslkey: option('sslkey', 'Private key of the client certificate'),
    sslPassword: oneLineSecret(named('sslpassword', 'Passphrase of the private key, as in libpq.')),
    sslrootcert: option('sslrootcert', "CA file for verifying the server's certificate"),
    sslcrl: option('sslcrl', 'Certificate revocation list'),
    sslcrldir: option('sslcrldir', 'Directory of certificate revocation lists'),
    gssencmode: option('gssencmode', 'GSSAPI encryption mode'),
    channel_binding: option('channel_binding', 'Channel binding mode'),
    sslnegotiation: option('sslnegotiation', 'TLS negotiation mode'),
  };
  return section(settings, {
    ignored: { passwordFile: fileOf(settings.password), sslPasswordFile: fileOf(settings.sslPassword) },
    finish: ({ username, password, sslPassword, ...options }) => ({
      username: username ?? systemUser(),
      password,
      sslPassword,
      options: Object.fromEntries(Object.entries(options).flatMap(([key, value]) => (value ? [[key, value]] : []))),
    }),
  });
}

const ROLES = {
  superuser: role('SUPERUSER')({
    key: 'superuser',
    default: {},
    description: 'Owner of the cluster. The agent manages PostgreSQL as this role.',
  }),
  replication: role(
    'REPLICATION',
    true,
  )({
    key: 'replication',
    isRequired: true,
    description: 'Role for streaming replication and cloning.',
  }),
  rewind: role('REWIND')({ key: 'rewind', description: 'Role for pg_rewind. The default is the superuser.' }),
};

export const AUTHENTICATION = plainSection(ROLES)({
  key: 'authentication',
  isRequired: true,
  fromEtcd: 'never',
  description: 'The roles that the agent connects as.',
});
