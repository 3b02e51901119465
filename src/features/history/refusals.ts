// Logins that PostgreSQL or PgBouncer has refused: who was refused, why, and what helps.
import { isIP } from 'node:net';
import { detailKey, detailParts } from './details.ts';
import { sentences } from './report/words.ts';

/** The first match applies. The names are stored. */
const REASONS = {
  method: {
    pattern: /^(certificate|Peer|Ident|LDAP|PAM|GSSAPI|RADIUS) authentication failed/,
    text: 'authentication by a certificate or an external service failed',
    hint: 'Run "kornakctl logs" for the reason. Check the credentials of the application, and the service that verifies them.',
  },
  password: {
    pattern: /^([\w ]*|"trust" )authentication failed/,
    text: 'authentication failed',
    hint: 'Give the application the current password of that user, or undo the deploy or the password change. "kornakctl user list" shows whether the user still exists, and whether its password has expired.',
  },
  rule: {
    pattern: /^no pg_hba\.conf entry|^pg_hba\.conf rejects|^login rejected|^no authentication method/,
    text: 'no access rule admits that client',
    hint: "Check that the client uses TLS. Then admit its address in pg_hba.conf, or in the cluster file's allowed_clients.",
  },
  user: {
    pattern: /^role .* (does not exist|is not permitted to log in)|^no such user/s,
    text: 'the user does not exist, or may not log in',
    hint: 'Run "kornakctl user list". Restore that user or its right to log in, or give the application another user.',
  },
  database: {
    pattern: /^database .* (does not exist|is not currently accepting connections|is disabled)|^no such database/s,
    text: 'the database does not exist, or accepts no connections',
    hint: 'List the databases with \\l in "kornakctl psql", and find out who has renamed, dropped or closed the database.',
  },
  privilege: {
    pattern: /^permission denied for database/,
    text: 'the user lacks the CONNECT privilege',
    hint: 'Grant CONNECT on that database again, unless it was revoked on purpose.',
  },
  limit: {
    pattern: /^no more connections allowed|^client connections exceeded/,
    text: 'the limit on client connections was reached',
    hint: 'Run "kornakctl routing status", which names the largest group of clients. Restart an application that leaks connections, or raise the limit of PgBouncer.',
  },
  tls: {
    pattern: /^SSL required/,
    text: 'the client did not use TLS',
    hint: "Turn TLS on again in the application's connection settings, with sslmode=verify-full.",
  },
  parameter: {
    pattern: /^unsupported startup parameter/,
    text: 'the client sent a startup parameter that PgBouncer does not support',
    hint: 'Remove that parameter from the connection settings, and set it with ALTER ROLE instead.',
  },
} as const;

const NAME_CHARS = 63;

/** A part that the log does not show is empty. */
export interface RefusedLogin {
  readonly user: string;
  readonly database: string;
  readonly address: string;
  /** From `refusalReason`. */
  readonly reason: string;
  /** The host of the PgBouncer that refused it. Empty for PostgreSQL. */
  readonly pooler: string;
}

/** Undefined if the message is not about a refused login. */
export function refusalReason(message: string): string | undefined {
  return Object.entries(REASONS).find(([, { pattern }]) => pattern.test(message))?.[0];
}

/** A client chooses its user name, and can make that look like other parts of a log line. */
export function refusalKey({ user, database, address, reason, pooler }: RefusedLogin): string {
  const [host = ''] = address.split('%');
  const checked = host === '[local]' || isIP(host) !== 0 ? host : '';
  return detailKey(...[user, database, checked, reason, pooler].map((part) => part.slice(0, NAME_CHARS)));
}

export function parseRefusal(key: string): RefusedLogin {
  const [user = '', database = '', address = '', reason = '', pooler = ''] = detailParts(key);
  return { user, database, address, reason, pooler };
}

export function describeRefusal(key: string): { readonly cause: string; readonly hint: string } {
  const { user, database, address, reason, pooler } = parseRefusal(key);
  // A later release may have stored other reasons.
  const { text = reason, hint = '' } = Object.entries(REASONS).find(([name]) => name === reason)?.[1] ?? {};
  const subject = sentences(
    `${pooler === '' ? 'PostgreSQL' : `PgBouncer on ${pooler}`} refused logins`,
    user && `of user ${user}`,
    database && `to database ${database}`,
    address && `from ${address}${pooler === '' ? ' (the client or its proxy)' : ''}`,
  );
  return { cause: `${subject}: ${text}.`, hint };
}
