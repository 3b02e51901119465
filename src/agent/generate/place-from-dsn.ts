import { existsSync } from 'node:fs';
import { userInfo } from 'node:os';
import { Redacted } from '../../core/model/redacted.ts';
import { conninfoPairs } from '../../postgres/sql/conninfo.ts';
import type { SqlPlace } from '../../postgres/sql/sql-connection.ts';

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
/** Where libpq looks for a socket, as Debian and Red Hat build it and as it comes. */
const SOCKET_DIRECTORIES = ['/var/run/postgresql', '/tmp'];

/** Keywords or a URL; what it does not say, libpq's variables do. */
export function placeFromDsn(dsn: string, env: NodeJS.ProcessEnv): SqlPlace {
  const pairs = /^postgres(ql)?:\/\//.test(dsn) ? urlPairs(new URL(dsn)) : conninfoPairs(dsn);
  if (dsn !== '' && pairs.size === 0) throw new Error('--dsn must be like "host=localhost user=postgres", or a URL');
  const said = (key: string): string | undefined =>
    pairs.get(key) ?? env[`PG${key === 'dbname' ? 'DATABASE' : key.replace('_', '').toUpperCase()}`];
  const port = Number(said('port') ?? 5432);
  const [password, sslPassword] = [said('password'), said('sslpassword')].map((text) =>
    text === undefined ? undefined : new Redacted(text),
  );
  const options = Object.fromEntries(
    OPTIONS.map((key) => [key, said(key) ?? ''] as const).filter(([, text]) => text !== ''),
  );
  return {
    host: said('host') ?? SOCKET_DIRECTORIES.find((dir) => existsSync(`${dir}/.s.PGSQL.${port}`)) ?? 'localhost',
    port,
    database: said('dbname') ?? 'postgres',
    login: { username: said('user') ?? userInfo().username, password, sslPassword, options },
  };
}

function urlPairs({ hostname, port, username, password, pathname, searchParams }: URL): ReadonlyMap<string, string> {
  const parts = Object.entries({
    host: hostname.replaceAll(/[[\]]/g, ''),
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
