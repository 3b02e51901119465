// A driver's surroundings without etcd or agents: a cluster view and keys that the test sets.
import { once } from 'node:events';
import { chmodSync, copyFileSync, mkdtempSync, rmSync } from 'node:fs';
import type { AddressInfo, Server } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { onTestFinished } from 'vitest';
import type { Member } from '../../../src/core/model/cluster.ts';
import type { FeatureKey } from '../../../src/features/feature.ts';
import type { DriverContext } from '../../../src/features/routing/driver.ts';
import { ProxyProgram, type ProxyProgramOptions } from '../../../src/local/proxy/proxy-program.ts';
import { PROCESS_CLOCK } from '../../../src/system/process-clock.ts';
import { makeCertificates } from '../../support/certificates.ts';
import { leaderKey, view } from '../../support/core-builders.ts';

export class DriverRig {
  readonly dir = mkdtempSync(join(tmpdir(), 'kornak-test-'));
  /** The codes of the published events. */
  readonly events: (string | undefined)[] = [];
  keys: readonly FeatureKey[] = [];
  isCurrent = true;
  /** The watch may look healthy while reads get no answer. */
  answersReads = true;
  haproxy: ReturnType<DriverContext['localHaproxy']>;
  #view = view({ members: [] });

  readonly context: DriverContext = {
    name: 'proxy',
    dir: this.dir,
    clock: PROCESS_CLOCK,
    log: { log: () => undefined },
    localHaproxy: () => this.haproxy,
    wake: () => undefined,
    publish: ({ problem }) => void this.events.push(problem?.code),
    cluster: () => ({ view: this.#view, isCurrent: this.isCurrent, journals: () => [] }),
    readCluster: () => (this.answersReads ? Promise.resolve(this.#view) : new Promise(() => undefined)),
    keys: { list: (prefix) => this.keys.filter(({ key }) => key.startsWith(prefix)) },
  };

  constructor() {
    // PgBouncer runs under another account.
    chmodSync(this.dir, 0o755);
    onTestFinished(() => rmSync(this.dir, { recursive: true, force: true }));
  }

  /** The first member is the primary. */
  show([primary, ...replicas]: readonly Member[], term = 10): void {
    const members =
      primary === undefined ? [] : [{ ...primary, data: { ...primary.data, role: 'primary' } }, ...replicas];
    this.#view = view({ leader: primary && leaderKey(primary.name, term), members });
  }

  /** Files that every account can read. The certificate is valid for a server and for a client. */
  certificates(): Readonly<Record<'caFile' | 'certFile' | 'keyFile', string>> {
    const made = makeCertificates();
    const copy = (from: string, name: string): string => {
      copyFileSync(from, join(this.dir, name));
      chmodSync(join(this.dir, name), 0o644);
      return join(this.dir, name);
    };
    const files = {
      caFile: copy(made.ca, 'ca.crt'),
      certFile: copy(made.serverCert, 'tls.crt'),
      keyFile: copy(made.serverKey, 'tls.key'),
    };
    made.remove();
    return files;
  }

  async start(options: ProxyProgramOptions): Promise<ProxyProgram> {
    const program = new ProxyProgram(options);
    onTestFinished(() => program.stop());
    await program.start();
    // HAProxy opens its ports before its runtime socket, and answers only after both.
    if (options.name === 'haproxy')
      await (await fetch(`http://127.0.0.1:${options.port}/`, { headers: { connection: 'close' } })).text();
    return program;
  }
}

/** Returns the port. The server closes with the test. */
export async function listening(server: Server, host = '127.0.0.1'): Promise<number> {
  onTestFinished(() => void server.close());
  await once(server.listen(0, host), 'listening');
  return (server.address() as AddressInfo).port;
}

/** Runs `work` without root's right to write any file. Needs root. */
export async function asNobody<T>(work: () => Promise<T>): Promise<T> {
  process.setegid?.(65_534);
  process.seteuid?.(65_534);
  try {
    return await work();
  } finally {
    process.seteuid?.(0);
    process.setegid?.(0);
  }
}
