// Brings the logins that PgBouncer refuses to the leader's history. Only PgBouncer's log shows them, so each router follows that log,
// and publishes what it finds in routing's key `refusals/ROUTER`.
import { constants } from 'node:fs';
import { lstat, open } from 'node:fs/promises';
import { isAbsolute } from 'node:path';
import { z } from 'zod';
import { withoutBrackets } from '../../../core/basics/host-brackets.ts';
import { reasonOf } from '../../../core/basics/thrown.ts';
import { LogTail } from '../../../postgres/access/logs/log-files.ts';
import type { Feature, FeatureContext } from '../../feature.ts';
import { AdminConsole } from '../../routing/pgbouncer/console.ts';
import { UNKNOWN_USER } from '../../routing/pgbouncer/lookup-row.ts';
import type { Series } from '../model.ts';
import { refusalKey, refusalReason, type RefusedLogin } from '../refusals.ts';
import { added, top } from '../series.ts';
import { refusalsOf } from '../trouble/lockouts.ts';
import { knownApplications } from '../trouble/watch.ts';

/** Setup's log file is in memory, so that a slow disk cannot stall PgBouncer. The journal has the same lines. */
export const SETUP_POOL_LOG = '/var/run/postgresql/kornak-pgbouncer.log';
const SETUP_LOG_BYTES_MAX = 2 ** 20;

const PREFIX = 'refusals/';
const REPORT = z.object({ version: z.literal(1), refusals: z.record(z.string(), z.number()) });
const REPORTED_MAX = 20;
/** Half of a slice, so that every slice gets a report. */
const READ_MS = 5_000;
const FIND_LOG_MS = 60_000;
const POOLER_ERROR = /^[^[\n]*\[\d+\] WARNING C-\w+: ([^/\n]{0,128})\/(.{0,128})@(\S{1,128}):\d+ pooler error: (.*)$/gm;

/** The applications' refused logins in a part of PgBouncer's log, by `refusalKey`. Any other name may be a misplaced password. */
export function poolRefusalsIn(log: string, pooler: string, applications: readonly { readonly key: string }[]): Series {
  const found = [...log.matchAll(POOLER_ERROR)].flatMap((match) => {
    const [, database = '', user = '', host = '', message = ''] = match.map((it) =>
      it.replace(/^\(no(db|user)\)$/, ''),
    );
    const reason = refusalReason(message);
    if (reason === undefined) return [];
    const address = host.startsWith('unix') ? '[local]' : withoutBrackets(host);
    if (user !== UNKNOWN_USER) return [{ user, database, address, reason, pooler }];
    return [{ user: '', database, address, reason: reason === 'password' ? 'user' : reason, pooler }];
  });
  const counts = added(withoutRetries(found).map((login) => ({ [refusalKey(login)]: 1 })));
  return Object.fromEntries(top(Object.entries(refusalsOf(applications, counts)), ([, count]) => count, REPORTED_MAX));
}

/** After any refusal, libpq tries again without TLS unless its sslmode forbids that. The first refusal has the real reason. */
function withoutRetries(logins: readonly RefusedLogin[]): readonly RefusedLogin[] {
  const usingTls = new Set(logins.filter(({ reason }) => reason !== 'tls').map(({ address }) => address));
  return logins.filter(({ reason, address }) => reason !== 'tls' || !usingTls.has(address));
}

/** A router runs no history feature, so the log is followed as a part of its routing feature. */
export function withRefusalReports<State>(routing: Feature<'routing', State>): Feature<'routing', State> {
  return {
    ...routing,
    start(context) {
      const reporter = new RefusalReporter(context);
      context.repeat(READ_MS, () => reporter.report());
      return routing.start(context);
    },
  };
}

class RefusalReporter {
  readonly #context: FeatureContext<'routing'>;
  readonly #tail = new LogTail();
  #path: string | undefined;
  #askedMs = -Infinity;

  constructor(context: FeatureContext<'routing'>) {
    this.#context = context;
  }

  async report(): Promise<void> {
    const { keys, name, clock } = this.#context;
    // A member limits the file too, because it would fill the memory file system of PostgreSQL's socket while the router is down.
    if (this.#context.settings().pgbouncer === undefined) return this.#limitSetupLog(4 * SETUP_LOG_BYTES_MAX);
    if (clock.bootMs() - this.#askedMs >= FIND_LOG_MS) await this.#findLog();
    const log = await this.#tail.next(this.#path);
    const refusals = log === '' ? {} : poolRefusalsIn(log, name, knownApplications(this.#context.keysOf('history')));
    await this.#limitSetupLog(SETUP_LOG_BYTES_MAX);
    // The time makes a report differ from an earlier one with the same counts.
    const report = Object.keys(refusals).length === 0 ? undefined : { version: 1, at: clock.wallAt(), refusals };
    if ((report ?? keys.get(PREFIX + name)) !== undefined && this.#context.cluster().isCurrent)
      await keys.update(PREFIX + name, () => report);
  }

  /** The router itself reports a PgBouncer that does not answer. */
  async #findLog(): Promise<void> {
    const { clock, log } = this.#context;
    const { pgbouncer: login } = this.#context.settings();
    if (login === undefined) return;
    try {
      const admin = await AdminConsole.open({ ...login, password: login.password?.reveal() });
      const settings = await admin.query('SHOW CONFIG').finally(() => admin.close());
      const path = settings.find(({ key }) => key === 'logfile')?.['value'];
      this.#path = typeof path === 'string' && isAbsolute(path) ? path : undefined;
      this.#askedMs = clock.bootMs();
    } catch (error) {
      log.log('DEBUG', `cannot ask PgBouncer for its log file: ${reasonOf(error)}`);
    }
  }

  /** Any other log file belongs to the operator. */
  async #limitSetupLog(maxBytes: number): Promise<void> {
    const wasEmptied = await emptyLargeLog(SETUP_POOL_LOG, maxBytes);
    if (wasEmptied && this.#path === SETUP_POOL_LOG) this.#tail.skipTo(SETUP_POOL_LOG, 0);
  }
}

/** Returns whether it emptied the file. Symbolic links are not followed: the directory belongs to postgres, and the agent may run as root. */
export async function emptyLargeLog(path: string, maxBytes: number): Promise<boolean> {
  const found = await lstat(path).catch(() => undefined);
  if (found?.isFile() !== true || found.size < maxBytes) return false;
  const file = await open(path, constants.O_WRONLY | constants.O_TRUNC | constants.O_NOFOLLOW | constants.O_NONBLOCK);
  await file.close();
  return true;
}

/** Collects the routers' reports on a member. Each report counts once. */
export class PoolRefusals {
  readonly #keys: ReturnType<FeatureContext['keysOf']>;
  #revision: number | undefined;
  #found: Series = {};

  constructor(context: Pick<FeatureContext, 'keysOf'>) {
    this.#keys = context.keysOf('routing');
  }

  /** The first call only skips the reports from before the recording. */
  read(): void {
    const reports = this.#keys.list(PREFIX);
    const news = reports.filter(({ revision }) => revision > (this.#revision ?? Infinity));
    this.#revision = Math.max(0, ...reports.map(({ revision }) => revision));
    this.#found = added([this.#found, ...news.map(({ value }) => REPORT.safeParse(value).data?.refusals)]);
  }

  /** The refusals that were read since the last call. */
  take(): Series {
    const found = this.#found;
    this.#found = {};
    return found;
  }
}
