// What an import needs of the cluster: sessions on the primary, and PostgreSQL's client programs.
import type { RunningOperation } from '../../client/record/operation.ts';
import { leaderMember } from '../../core/layout/decode-cluster.ts';
import type { Upstream } from '../../core/model/local-postgres.ts';
import { upstreamOf } from '../../core/topology/upstream.ts';
import { conninfo } from '../../postgres/access/sql/conninfo.ts';
import { newerTimeouts, NO_TEMP_FILE_LIMIT, SUPERUSER_OPTIONS } from '../../postgres/access/sql/session-settings.ts';
import { type SqlPlace, withConnection } from '../../postgres/access/sql/sql-connection.ts';
import { SqlFailure } from '../../postgres/access/base/sql-failure.ts';
import { allEnded } from '../../system/all-ended.ts';
import type { SystemAccount } from '../../system/as-account.ts';
import { atMost, type Deadline, deadlineIn } from '../../system/deadline.ts';
import { programFailure, type ProgramResult } from '../../system/run-program.ts';
import { shellCommand } from '../../system/shell-quote.ts';
import { QUIET } from '../admin/roles/change.ts';
import type { FeatureContext, Query } from '../feature.ts';
import { runAttached } from '../repository/pgbackrest/run.ts';
import type { NodeNeeds, NodeReport } from './api.ts';

export interface Primary {
  /** The superuser's login to the agent's own database. */
  readonly place: SqlPlace;
  readonly deadline: Deadline;
}

export interface LoadTarget extends Primary {
  /** Further addresses of the primary, for a user whom pg_hba.conf refuses at `place`. */
  readonly addresses: readonly Upstream[];
  readonly program: (name: string) => string;
  readonly runAs: SystemAccount | undefined;
  /** For the programs' files. */
  readonly dir: string;
}

export interface Target extends LoadTarget, Pick<RunningOperation, 'progress' | 'passPointOfNoReturn'> {
  /** The local directories whose disks the copy fills. */
  readonly fills: readonly string[];
  /** The names of the other members. */
  readonly standbys: readonly string[];
  readonly checkNodes: (needs: NodeNeeds) => Promise<readonly NodeReport[]>;
}

export type SqlWork<T> = (query: Query) => Promise<T>;

const LOGIN_MS = 10_000;
const CLEAN_UP_MS = 300_000;
/** Both servers must print every value alike. The keepalives end the session, with its locks and its slot, if this node dies. */
const SESSION = `SET statement_timeout = 0; SET row_security = off; SET client_encoding = UTF8; SET timezone = UTC;
  SET datestyle = ISO; SET intervalstyle = postgres; SET extra_float_digits = 3; SET bytea_output = hex; SET lc_monetary = 'C';
  SET tcp_keepalives_idle = 20; SET tcp_keepalives_interval = 10; SET tcp_keepalives_count = 4; SET tcp_user_timeout = 60000`;

/** `inspect` runs before anything is set in the session. */
export function withSession<T>(
  place: SqlPlace,
  deadline: Deadline,
  work: SqlWork<T>,
  inspect?: SqlWork<void>,
): Promise<T> {
  const login = atMost(deadline, LOGIN_MS);
  return withConnection({ ...place, setsOwnTimeouts: true }, 'import', login, async (connection) => {
    await inspect?.((text) => connection.query(text, login));
    const timeouts = newerTimeouts(connection.majorVersion).map((name) => `SET ${name} = 0`);
    await connection.query([...timeouts, SESSION].join('; '), login);
    const result = await work((text, values = []) =>
      connection.query(values.length === 0 ? text : { text, values: [...values] }, deadline),
    );
    await connection.close(deadlineIn(deadline.clock, 1_000));
    return result;
  });
}

/** Its statements may hold passwords, so they are not logged. It must run no code that came from the source. */
export function asSuperuser<T>({ place, deadline }: Primary, work: SqlWork<T>, database = place.database): Promise<T> {
  return withSession({ ...place, database }, deadline, async (query) => {
    await query([...QUIET, 'SET synchronous_commit = on', `SET ${NO_TEMP_FILE_LIMIT}`].join('; '));
    return work(query);
  });
}

/** Whether the server has rejected a statement, as opposed to ending the session or not answering. */
export function isStatementFailure(error: unknown): error is SqlFailure {
  return error instanceof SqlFailure && /^(?!57P|EPIPE)[0-9A-Z]{5}$/.test(error.code ?? '');
}

/** The same target with a new deadline, for the work that follows a failure or a cancellation. */
export function forCleanUp<T extends Primary>(target: T): T {
  return { ...target, deadline: deadlineIn(target.deadline.clock, CLEAN_UP_MS) };
}

export function alsoStoppedBy<T extends Primary>(target: T, signal: AbortSignal): T {
  return { ...target, deadline: { ...target.deadline, signal: AbortSignal.any([target.deadline.signal, signal]) } };
}

/** Runs up to `jobs` workers, which share one queue of the items. The first failure stops the others. */
export async function inParallel<T extends Primary, Item>(
  target: T,
  { items, jobs }: { readonly items: readonly Item[]; readonly jobs: number },
  worker: (target: T, queue: Iterable<Item>) => Promise<void>,
): Promise<void> {
  const failed = new AbortController();
  const queue = items.values();
  const start = (): Promise<void> =>
    worker(alsoStoppedBy(target, failed.signal), queue).catch((error: unknown) => failed.abort(error));
  await allEnded(items.slice(0, jobs).map(start));
  failed.signal.throwIfAborted();
}

/** The libpq connection string, without the password. `monetary` is the locale in which amounts of money are written. */
export function conninfoOf({ host, port, database, login }: SqlPlace, monetary = 'C'): string {
  const timeouts = { connect_timeout: 10, keepalives_idle: 20, keepalives_interval: 10, keepalives_count: 4 };
  const options = `${SUPERUSER_OPTIONS} ${startupOption('lc_monetary', monetary)} -c tcp_keepalives_idle=20 -c tcp_keepalives_interval=10`;
  return conninfo({ host, port, dbname: database, user: login.username, ...login.options, ...timeouts, options });
}

/** One setting in the form of `PGOPTIONS`. */
export function startupOption(name: string, value: string): string {
  return `-c ${name}=${value.replaceAll(/[\s\\]/g, String.raw`\$&`)}`;
}

/** How one of PostgreSQL's programs logs in. The arguments have no secrets. */
export interface Client {
  readonly args: readonly string[];
  readonly env: Readonly<NodeJS.ProcessEnv>;
}

export function clientOf(place: SqlPlace, monetary?: string): Client {
  return {
    args: [`--dbname=${conninfoOf(place, monetary)}`, '--no-password'],
    env: { LC_ALL: 'C', PGPASSWORD: place.login.password?.reveal() },
  };
}

export interface Command {
  readonly words: readonly string[];
  /** The programs of a pipeline share their variables, except the password. */
  readonly client?: Client;
}

export class PipelineFailure extends Error {
  /** The statement that has failed, if psql ran with --echo-errors. The message leaves it out. */
  readonly statement: string | undefined;

  constructor(what: string, result: ProgramResult) {
    const [stderr = '', statement] = result.stderr.split(/^psql:.* STATEMENT: {2}/m);
    super(programFailure(what, { ...result, stderr }));
    this.statement = statement?.replace(/;\n[^]*/, ';');
  }
}

/** Runs programs as a pipeline, and returns its output. They end with this process, and get their passwords in the environment. */
export async function runPipeline(target: LoadTarget, what: string, ...commands: readonly Command[]): Promise<string> {
  const env: NodeJS.ProcessEnv = { LC_ALL: 'C' };
  const stages = commands.map(({ words: [program = '', ...args], client }, index) => {
    const { PGPASSWORD: password = '', ...shared } = client?.env ?? {};
    Object.assign(env, shared, { [`PASSWORD_${index}`]: password });
    const login = client?.args ?? [];
    return `PGPASSWORD=$PASSWORD_${index} ${shellCommand('setpriv', '--pdeathsig', 'TERM', '--', program, ...login, ...args)}`;
  });
  let output = '';
  const { runAs, deadline } = target;
  // Without --norc, bash reads the account's .bashrc, because Node gives it a socket as input.
  const args = ['--norc', '-o', 'pipefail', '-c', stages.join(' | ')];
  const result = await runAttached({
    program: 'bash',
    args,
    env,
    runAs,
    deadline,
    onStdout: (text) => (output += text),
  });
  if (result.kind !== 'exited' || result.code !== 0) throw new PipelineFailure(what, result);
  return output;
}

/** The address that the primary has published, if there is one. */
export function publishedAddresses(context: Pick<FeatureContext, 'cluster'>): readonly Upstream[] {
  const { view } = context.cluster();
  const { role, connUrl } = (view && leaderMember(view)?.data) ?? {};
  const address = role === 'primary' ? upstreamOf(connUrl) : undefined;
  return address === undefined ? [] : [address];
}
