// Changes the password with which PgBouncer looks up the others. A role has one password, and a failed lookup disconnects clients, so
// every PgBouncer pauses from before the role changes until it has loaded its new file.
import { setTimeout as sleep } from 'node:timers/promises';
import pLimit from 'p-limit';
import { Redacted } from '../../core/model/redacted.ts';
import { replaceFiles } from '../../features/admin/replace-files.ts';
import { sqlOn } from '../../features/host/run-sql.ts';
import { AUTH_USER } from '../../features/routing/pgbouncer/auth-sql.ts';
import { authFileLine } from '../../features/routing/pgbouncer/config.ts';
import { AdminConsole } from '../../features/routing/pgbouncer/console.ts';
import { deadlineIn, pause, poll } from '../../system/deadline.ts';
import { PROCESS_CLOCK } from '../../system/process-clock.ts';
import { type Host, hostsWith } from '../cluster-file/cluster-spec.ts';
import { type Servers, serversOf } from '../observe/node-access.ts';
import { type CallResult, HostSession } from '../remote/call-host.ts';
import { defineCall } from '../remote/call.ts';
import { PATHS } from '../render/layout.ts';
import { PGBOUNCER_SOCKET_DIR } from '../render/proxy-files.ts';
import { SET_PASSWORDS } from './password-actions.ts';
import type { StepRunner } from './step-runner.ts';

interface Request extends Servers {
  readonly password: string;
  /** Undefined on a node without PgBouncer, which has the file only for repairs. */
  readonly poolPort: number | undefined;
}

type Phase = 'prepare' | 'hold' | 'switch';

/** For logins that have already begun. Open transactions need not end. */
const DRAIN_MS = 250;
const HOLD_MS = 5_000;
const LOGIN_MS = 2_000;
/** How long a host that has lost setup's connection watches for the change. */
const WATCH_MS = 30_000;

/** One host's part. Once it holds, it resumes and follows the role's password even if no further call arrives. */
class PoolerSwitch {
  readonly #request: Request;
  readonly #switched = new AbortController();
  #pausing: AdminConsole | undefined;
  readonly #inTurn = pLimit(1);
  #fallback: Promise<unknown> = Promise.resolve();

  constructor(request: Request) {
    this.#request = request;
  }

  async prepare(): Promise<void> {
    await this.#onConsole((admin) => admin.query('SHOW VERSION'));
  }

  async hold(): Promise<void> {
    this.#pausing = await this.#openConsole();
    this.#fallback = this.#finishAlone();
    // `ended` reports its error.
    this.#fallback.catch(() => undefined);
    if ((await Promise.race([this.#pausing?.pause(), sleep(DRAIN_MS)])) !== false) return;
    this.#pausing = undefined;
    throw new Error('PgBouncer is already paused');
  }

  async switch(): Promise<void> {
    await this.#inTurn(async () => {
      try {
        await this.#load();
      } finally {
        await this.#resume();
      }
    });
    this.#switched.abort();
  }

  ended(): Promise<unknown> {
    return this.#fallback;
  }

  async #finishAlone(): Promise<void> {
    const deadline = deadlineIn(PROCESS_CLOCK, WATCH_MS, this.#switched.signal);
    await pause(HOLD_MS, deadline);
    const follow = async (): Promise<true | undefined> => {
      if (deadline.signal.aborted) return true;
      await ((await this.#isChanged()) ? this.switch() : this.#inTurn(() => this.#resume()));
      return undefined;
    };
    await poll(follow, 1_000, deadline);
  }

  #isChanged(): Promise<boolean> {
    const { addresses, port, password } = this.#request;
    const options = { sslmode: 'verify-ca', sslrootcert: PATHS.authority };
    const login = { username: AUTH_USER, password: new Redacted(password), options };
    const logins = addresses.map((host) =>
      sqlOn({ host, port, database: 'postgres', login }, 'setup')({ timeoutMs: LOGIN_MS }, () => Promise.resolve(true)),
    );
    return Promise.any(logins).catch(() => false);
  }

  async #load(): Promise<void> {
    await replaceFiles(new Map([[PATHS.pgbouncerUsers, authFileLine(this.#request.password)]]));
    await this.#onConsole((admin) => admin.query('RELOAD'));
  }

  async #resume(): Promise<void> {
    if (this.#pausing === undefined) return;
    this.#pausing.close();
    await this.#onConsole((admin) => admin.resume());
    this.#pausing = undefined;
  }

  async #onConsole(work: (admin: AdminConsole) => Promise<unknown>): Promise<void> {
    const admin = await this.#openConsole();
    if (admin !== undefined) await work(admin).finally(() => admin.close());
  }

  async #openConsole(): Promise<AdminConsole | undefined> {
    const { poolPort: port } = this.#request;
    if (port === undefined) return undefined;
    return AdminConsole.open({ host: PGBOUNCER_SOCKET_DIR, port, username: 'pgbouncer', password: undefined });
  }
}

/** On the host, for as long as the session lasts. */
let poolerSwitch: PoolerSwitch | undefined;

/** Its phases share a session, so it cannot take the host's lock. */
export const SWITCH_POOLER = defineCall({
  name: "change PgBouncer's password",
  user: 'postgres',
  limitMs: 20_000,
  async run({ phase, ...request }: Request & { readonly phase: Phase }, { atEnd }) {
    poolerSwitch ??= new PoolerSwitch(request);
    if (phase === 'hold') atEnd?.(poolerSwitch.ended.bind(poolerSwitch));
    await poolerSwitch[phase]();
  },
});

export async function changePoolerPassword(runner: StepRunner, password: string): Promise<void> {
  const { context } = runner;
  const { hosts, proxy } = context.spec;
  const servers = serversOf(context);
  const proxies = hostsWith('proxy', hosts);
  const holders = proxies.length === 0 ? [] : [...new Set([...proxies, ...hostsWith('database', hosts)])];
  const sessions = holders.map((host) => ({ host, session: new HostSession({ ...context, host }) }));
  const sql = new HostSession({ ...context, host: runner.host });
  const poolPortOf = (host: Host) => (proxies.includes(host) ? proxy.poolPort : undefined);
  const onAll = (phase: Phase) =>
    sessions.map(({ host, session }) =>
      session.try(SWITCH_POOLER, { ...servers, password, phase, poolPort: poolPortOf(host) }),
    );
  const succeed = async (calls: readonly Promise<CallResult<void>>[]): Promise<void> => {
    for (const result of await Promise.all(calls))
      if (result.kind !== 'answered') await runner.fail(result.problem.message);
  };
  try {
    // All programs start before the pause, which then takes only a few round trips.
    await succeed([...onAll('prepare'), sql.try(SET_PASSWORDS, { ...servers, passwords: new Map() })]);
    await succeed(onAll('hold'));
    await succeed([sql.try(SET_PASSWORDS, { ...servers, passwords: new Map([[AUTH_USER, password]]) })]);
    await succeed(onAll('switch'));
  } finally {
    for (const session of [sql, ...sessions.map((each) => each.session)]) session.close();
  }
}
