// HAProxy and PgBouncer in front of the demo's cluster, and a second writer that goes through them. The demo also runs without them.
import { rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { ENDPOINTS_RECORD } from '../client/connect/endpoints.ts';
import type { Member } from '../local/cluster/member.ts';
import { LOOPBACK } from '../local/network/host.ts';
import type { Program } from '../local/process/launch.ts';
import { Proxies } from '../local/proxy/proxies.ts';
import { missingProxies } from '../local/proxy/proxy-program.ts';
import { holdsWithin } from '../local/wait.ts';
import type { DemoHome } from './demo-home.ts';
import { etcdPasswordOf } from './demo-record.ts';
import { SCOPE, SUPERUSER } from './member-file.ts';
import { DemoWriter } from './writer.ts';

export interface DemoProxiesOptions {
  readonly home: DemoHome;
  readonly member: Member;
  readonly etcdEndpoints: readonly string[];
  readonly onStart: (program: Program) => void;
  readonly report: (text: string) => void;
}

const FIRST_WRITE_WITHIN_MS = 10_000;
const WITHOUT = 'clients connect to the members directly, and see errors during a switchover';

/** It exists while the proxies run, and tells the dashboard and `kornakctl connect` their ports. */
export function endpointsFileOf(home: string): string {
  return join(home, 'endpoints.json');
}

export class DemoProxies {
  readonly #options: DemoProxiesOptions;
  readonly #proxies: Proxies;
  #writer: DemoWriter | undefined;

  constructor(options: DemoProxiesOptions) {
    const { home, member, etcdEndpoints, onStart } = options;
    const dir = join(home.path, 'proxy');
    const etcdPassword = etcdPasswordOf(home.record.passwords);
    this.#options = options;
    this.#proxies = new Proxies({
      dir,
      scope: SCOPE,
      etcdEndpoints,
      etcdPassword,
      member,
      ports: home.proxyPorts,
      onStart,
    });
  }

  /** Undefined unless the proxies are running. */
  get writer(): DemoWriter | undefined {
    return this.#writer;
  }

  /** Never rejects. */
  async start(signal: AbortSignal): Promise<void> {
    const { home, report } = this.#options;
    await rm(endpointsFileOf(home.path), { force: true });
    const missing = missingProxies();
    if (missing.length > 0) return report(`not installed: ${missing.join(' and ')}; ${WITHOUT}`);
    try {
      await this.#proxies.start(signal);
      await writeFile(endpointsFileOf(home.path), endpointsText(home));
    } catch (error) {
      await this.#proxies.stop();
      if (!signal.aborted) report(`the proxies did not start (${String(error).split('\n')[0]}); ${WITHOUT}`);
      return;
    }
    const { pgbouncer, write, read, stats } = this.#proxies.ports;
    report(`PgBouncer is on port ${pgbouncer}; HAProxy on ${write} (writes), ${read} (reads), ${stats} (statistics)`);
    // It has no timeout, because PgBouncer makes it wait during a switchover.
    this.#writer = new DemoWriter([this.#proxies.target('pgbouncer')], {
      table: 'kornak_demo_proxied',
      onError: (text) => report(`a statement through PgBouncer failed: ${text}`),
    });
    this.#writer.start();
    await holdsWithin(() => signal.aborted || this.#writer?.isServed === true, FIRST_WRITE_WITHIN_MS);
  }

  async stop(): Promise<void> {
    await this.#writer?.stop();
    await this.#proxies.stop();
  }
}

function endpointsText({ members, proxyPorts: { write, read, pgbouncer } }: DemoHome): string {
  const hosts = [{ name: 'proxy', address: LOOPBACK }];
  return ENDPOINTS_RECORD.text({
    cluster: SCOPE,
    nodes: members.map(({ name, ports }) => ({ name, address: LOOPBACK, port: ports.postgres })),
    proxy: { hosts, writePort: write, readPort: read, poolPort: pgbouncer, poolPrepares: false },
    users: [{ name: SUPERUSER, database: 'postgres' }],
  });
}
