// Completes a connection string as psql would on this machine: from a service file, the environment and the password file.
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { reasonOf } from '../../../core/basics/thrown.ts';
import { defaultPassword, inHome } from '../../../system/libpq-defaults.ts';
import { exists } from '../../../system/write-file.ts';
import { invalidSource, type Keywords, parseConnectionString } from './connection-string.ts';
import { loginFrom, type SourceLogin, sourcePlace } from './url.ts';

type Environment = Readonly<NodeJS.ProcessEnv>;

const ADDRESS_VARIABLES = {
  service: 'PGSERVICE',
  host: 'PGHOST',
  hostaddr: 'PGHOSTADDR',
  port: 'PGPORT',
  dbname: 'PGDATABASE',
  user: 'PGUSER',
};
const TLS_VARIABLES = {
  sslmode: 'PGSSLMODE',
  sslrootcert: 'PGSSLROOTCERT',
  sslcert: 'PGSSLCERT',
  sslkey: 'PGSSLKEY',
};

/** Returns a URL that means the same on every machine, and the password if there is one. Throws WrongUsage. */
export async function readSource(pasted: string, env: Environment = process.env): Promise<SourceLogin> {
  const given = parseConnectionString(pasted);
  const inherited = variablesFor(given, env);
  const service = given.get('service') ?? inherited.get('service');
  const all = new Map([...inherited, ...(service ? await readService(service, env) : []), ...given]);
  all.delete('service');
  const login = loginFrom(all);
  const PGPASSFILE = all.get('passfile') ?? env['PGPASSFILE'];
  return { ...login, password: login.password ?? (await storedPassword(login, { ...env, PGPASSFILE })) };
}

/** The variables often describe the new cluster, so they change neither a complete address nor a string's own choice of TLS. */
function variablesFor(given: Keywords, env: Environment): Keywords {
  const isComplete = ['host', 'user', 'dbname'].every((name) => given.has(name));
  const choosesTls = given.has('ssl') || given.has('requiressl') || /^(?!verify)./.test(given.get('sslmode') ?? '');
  const variables = {
    ...(!isComplete && ADDRESS_VARIABLES),
    ...(!choosesTls && TLS_VARIABLES),
    channel_binding: 'PGCHANNELBINDING',
  };
  const pairs = Object.entries(variables).map(([name, variable]) => [name, env[variable] ?? ''] as const);
  return new Map([['user', env['USER'] ?? env['LOGNAME'] ?? ''], ...pairs.filter(([, value]) => value !== '')]);
}

async function storedPassword(source: SourceLogin, env: Environment): Promise<string | undefined> {
  const { host, port, database, login } = sourcePlace(source);
  const query = { host: host.replace(/,.*/, ''), port, databases: [database], username: login.username };
  return (await defaultPassword(query, env)).password;
}

async function readService(name: string, env: Environment): Promise<Keywords> {
  const paths = [
    env['PGSERVICEFILE'] ?? inHome('.pg_service.conf', env),
    join(env['PGSYSCONFDIR'] ?? '/etc/postgresql-common', 'pg_service.conf'),
  ];
  for (const path of paths) {
    if (!(await exists(path))) continue;
    const text = await readFile(path, 'utf8').catch((error: unknown) => {
      throw invalidSource(`its service file cannot be read: ${reasonOf(error)}`);
    });
    const section = text.split(/^\s*(?=\[)/m).find((part) => part.startsWith(`[${name}]`));
    if (section === undefined) continue;
    // As in libpq, the first line for a keyword counts.
    const lines = [...section.matchAll(/^\s*(\w+)=(.*)/gm)].toReversed();
    return new Map(lines.map(([, keyword = '', value = '']) => [keyword, value.trimEnd()]));
  }
  throw invalidSource(`its service is not defined in ${paths.join(' or ')}`);
}
