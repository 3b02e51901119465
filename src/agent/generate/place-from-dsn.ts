import { existsSync } from 'node:fs';
import { userInfo } from 'node:os';
import { withoutBrackets } from '../../core/basics/host-brackets.ts';
import { Redacted } from '../../core/model/redacted.ts';
import { AGENT_ERRORS } from '../../errors/agent.ts';
import { KornakError } from '../../errors/kornak-error.ts';
import { conninfoPairs } from '../../postgres/access/sql/conninfo.ts';
import type { SqlPlace } from '../../postgres/access/sql/sql-connection.ts';

const OPTIONS = [
  'sslmode',
  'sslcert',
  'sslkey',
  'sslrootcert',
  'sslcrl',
  'sslcrldir',
  'gssencmode',
  'channel_binding',
  'sslnegotiation',
];
/** The default socket directories of libpq: on Debian and Red Hat, and upstream. */
const SOCKET_DIRECTORIES = ['/var/run/postgresql', '/tmp'];

/** Parses a keyword or URL connection string. Missing values come from libpq's environment variables. */
export function placeFromDsn(dsn: string, env: NodeJS.ProcessEnv): SqlPlace {
  const pairs = /^postgres(ql)?:\/\//.test(dsn) ? urlPairs(new URL(dsn)) : conninfoPairs(dsn);
  if (dsn !== '' && pairs.size === 0) throw new KornakError(AGENT_ERRORS.invalidDsn());
  const setting = (key: string): string | undefined =>
    pairs.get(key) ?? env[`PG${key === 'dbname' ? 'DATABASE' : key.replace('_', '').toUpperCase()}`];
  const port = Number(setting('port') ?? 5432);
  const [password, sslPassword] = [setting('password'), setting('sslpassword')].map((text) =>
    text === undefined ? undefined : new Redacted(text),
  );
  const options = Object.fromEntries(
    OPTIONS.map((key) => [key, setting(key) ?? ''] as const).filter(([, text]) => text !== ''),
  );
  return {
    host: setting('host') ?? SOCKET_DIRECTORIES.find((dir) => existsSync(`${dir}/.s.PGSQL.${port}`)) ?? 'localhost',
    port,
    database: setting('dbname') ?? 'postgres',
    login: { username: setting('user') ?? userInfo().username, password, sslPassword, options },
  };
}

function urlPairs({ hostname, port, username, password, pathname, searchParams }: URL): ReadonlyMap<string, string> {
  const parts = Object.entries({
    host: withoutBrackets(hostname),
    port,
    user: username,
    password,
    dbname: pathname.slice(1),
  });
  return new Map([
    ...parts.filter(([, text]) => text !== '').map(([key, text]) => [key, decodeURIComponent(text)] as const),
    ...searchParams,
  ]);
}
