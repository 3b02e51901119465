import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import type { Upstream } from '../../../core/model/local-postgres.ts';
import { Redacted } from '../../../core/model/redacted.ts';
import { portText, serversOf } from '../../../core/topology/upstream.ts';
import { defaultPassword, type Login, withDefaultOptions } from '../../../system/libpq-defaults.ts';
import { loginConninfo } from '../../access/sql/conninfo.ts';
import type { PostgresOptions } from '../../access/base/options.ts';
import { writePgpass } from '../../access/conf/pgpass.ts';
import { writeFileIfChanged } from '../../../system/write-file.ts';
import type { JobContext } from './job-context.ts';

export interface ToolLogin {
  /** Contains no secrets, because it appears in the process list. */
  readonly dsn: string;
  readonly env: Readonly<Record<string, string>>;
}

interface Wanted {
  readonly login: Login;
  readonly upstream: Upstream;
  /** Additional libpq keywords. */
  readonly pairs?: Readonly<Record<string, string | undefined>>;
}

interface Caller extends Pick<JobContext, 'binaries'> {
  readonly options: Pick<PostgresOptions, 'database' | 'stateDir' | 'runAs' | 'krbsrvname'>;
}

/** Provides a login to a libpq program. Its secrets are in files that exist only while `work` runs. */
export async function withToolLogin<T>(
  { options, binaries }: Caller,
  wanted: Wanted,
  work: (given: ToolLogin) => Promise<T>,
): Promise<T> {
  const { upstream, pairs } = wanted;
  const login = await completeLogin(wanted, options.database);
  const passwords = join(options.stateDir, 'pgpass-tool');
  const service = { path: join(options.stateDir, 'service-tool'), mode: 0o600, owner: options.runAs };
  const address = { host: upstream.host, port: portText(upstream) };
  const passphrase = login.sslPassword?.reveal();
  try {
    await writePgpass(options, passwords, upstream, login);
    if (passphrase !== undefined) await writeFileIfChanged(service, `[kornak]\nsslpassword=${passphrase}\n`);
    return await work({
      dsn: loginConninfo(login, { ...address, krbsrvname: options.krbsrvname, ...pairs }, binaries.majorVersion),
      env: {
        ...(login.password !== undefined && { PGPASSFILE: passwords }),
        ...(passphrase !== undefined && { PGSERVICEFILE: service.path, PGSERVICE: 'kornak' }),
      },
    });
  } finally {
    for (const path of [passwords, service.path]) await rm(path, { force: true });
  }
}

/** A tool does not inherit libpq's variables and may run under another account, so the agent looks up their values for it. */
async function completeLogin({ login: configured, upstream, pairs }: Wanted, database: string): Promise<Login> {
  const login = withDefaultOptions(configured);
  if (login.password !== undefined) return login;
  // Only pg_rewind needs a database. For the other tools, the password file calls it "replication".
  const databases = [...(pairs?.['dbname'] === undefined ? ['replication'] : []), database];
  for (const { host, port } of serversOf(upstream)) {
    const { password } = await defaultPassword({ host, port, databases, username: login.username });
    if (password !== undefined) return { ...login, password: new Redacted(password) };
  }
  return login;
}
