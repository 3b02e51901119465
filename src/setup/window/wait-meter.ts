// Measures how long a client waits during another node's turn. It commits as the client probe, which itself tries too rarely for that.
import { PROBE_NAME } from '../../config/features/probe.ts';
import { reasonOf } from '../../core/basics/thrown.ts';
import { Redacted } from '../../core/model/redacted.ts';
import { PASSWORD_SQL } from '../../features/probe/schema.ts';
import { SqlConnection, type SqlPlace } from '../../postgres/access/sql/sql-connection.ts';
import { type Deadline, deadlineIn, pause } from '../../system/deadline.ts';
import { PROCESS_CLOCK } from '../../system/process-clock.ts';
import { hostsWith } from '../cluster-file/cluster-spec.ts';
import { column, primarySql, serversOf } from '../observe/node-access.ts';
import { PATHS } from '../render/layout.ts';
import type { NodeContext } from './observe.ts';

const INTERVAL_MS = 200;
const LOGIN_MS = 2_000;
const COMMIT_MS = 30_000;
/** The probe has the first row. */
const WRITE = `INSERT INTO ${PROBE_NAME}.heartbeat VALUES (2, now()) ON CONFLICT (id) DO UPDATE SET written_at = now()`;

export class WaitMeter {
  readonly updating: string;
  readonly #stopped = new AbortController();
  #longestMs: number | undefined;
  #waitingSinceMs: number | undefined;

  constructor(context: NodeContext, updating: string) {
    this.updating = updating;
    this.#run(context).catch((error: unknown) => context.warn(`cannot measure the clients' wait: ${reasonOf(error)}`));
  }

  /** Includes a wait that still lasts. Undefined until a commit has succeeded. */
  get longestMs(): number | undefined {
    if (this.#longestMs === undefined) return undefined;
    const nowMs = performance.now();
    return Math.round(Math.max(this.#longestMs, nowMs - (this.#waitingSinceMs ?? nowMs)));
  }

  stop(): void {
    this.#stopped.abort();
  }

  async #run(context: NodeContext): Promise<void> {
    const { signal } = this.#stopped;
    const limit = (ms: number): Deadline => deadlineIn(PROCESS_CLOCK, ms, signal);
    const places = await placesOf(context, this.updating);
    let connection: SqlConnection | undefined;
    for (let failures = 0; !signal.aborted; await pause(INTERVAL_MS, limit(INTERVAL_MS))) {
      const place = places[failures % places.length];
      if (place === undefined) return;
      this.#waitingSinceMs ??= performance.now();
      try {
        connection ??= await SqlConnection.open(place, 'maintenance window', limit(LOGIN_MS));
        await connection.query(WRITE, limit(COMMIT_MS));
        this.#longestMs = this.longestMs ?? 0;
        this.#waitingSinceMs = undefined;
      } catch {
        // The failure counts as waiting.
        connection?.destroy();
        connection = undefined;
        failures += 1;
      }
    }
    await connection?.close(deadlineIn(PROCESS_CLOCK, LOGIN_MS));
  }
}

/** The virtual IP, or else the proxies or the nodes in turn. The node that is updated comes first, because its clients wait longest. */
async function placesOf(context: NodeContext, updating: string): Promise<readonly SqlPlace[]> {
  const { spec, nodes, fixed } = context;
  const [password = ''] = await column(await primarySql(serversOf(context)), PASSWORD_SQL, PROBE_NAME);
  const options = { sslmode: 'verify-ca', sslrootcert: PATHS.authority };
  const login = { username: PROBE_NAME, password: new Redacted(password), options };
  const proxies = hostsWith('proxy', spec.hosts);
  const [hosts, port] = proxies.length > 0 ? [proxies, spec.proxy.poolPort] : [nodes, fixed['postgresql.port']];
  return hosts
    .toSorted((a, b) => Number(b.name === updating) - Number(a.name === updating))
    .map(({ address }) => ({
      host: spec.proxy.virtualIp ?? address,
      port,
      database: PROBE_NAME,
      login,
      keepsDefaults: true,
    }));
}
