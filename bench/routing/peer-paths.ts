// The default paths of Autobase and Pigsty, made from our own proxy files. Both run PgBouncer beside the primary, on its Unix socket.
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { haproxyConfig } from '../../src/features/routing/haproxy/config.ts';
import { pgbouncerConfig, type PgbouncerOptions } from '../../src/features/routing/pgbouncer/config.ts';
import type { Member } from '../../src/local/cluster/member.ts';
import { LOOPBACK } from '../../src/local/network/host.ts';
import { freePorts } from '../../src/local/network/ports.ts';
import { ProxyProgram } from '../../src/local/proxy/proxy-program.ts';
import type { SqlTarget } from '../../src/local/writer/session.ts';

export interface PeerPaths {
  /** The caller starts and stops them. */
  readonly programs: readonly ProxyProgram[];
  /** PgBouncer in session mode. */
  readonly autobase: SqlTarget;
  /** HAProxy, and then PgBouncer in transaction mode. TLS is optional. */
  readonly pigsty: SqlTarget;
}

export async function peerPaths(
  primary: Member,
  dir: string,
  login: Pick<PgbouncerOptions, 'authFile' | 'clientTls'>,
): Promise<PeerPaths> {
  const [sessionPort = 0, transactionPort = 0, writePort = 0, readPort = 0, statsPort = 0] = await freePorts(5);
  const databasesFile = join(dir, 'peer-databases.ini');
  await writeFile(databasesFile, `[databases]\n* = host=${primary.dir} port=${primary.port}\n`);
  const pgbouncer = async (mode: string, port: number): Promise<ProxyProgram> => {
    const file = join(dir, `peer-${mode}.ini`);
    const place = { bind: LOOPBACK, port, socketDir: '', databasesFile };
    const settings = { pool_mode: mode, client_tls_sslmode: 'allow' };
    await writeFile(file, pgbouncerConfig({ scope: 'peer', ...place, ...login, settings }));
    return new ProxyProgram({ name: 'pgbouncer', file, port });
  };
  const file = join(dir, 'peer-haproxy.cfg');
  const api = { host: LOOPBACK, port: primary.apiPort, isTls: false };
  const members = [{ name: primary.name, postgres: { host: LOOPBACK, port: transactionPort }, api }];
  const place = { bind: LOOPBACK, writePort, readPort, statsPort, socket: join(dir, 'peer.sock'), user: '' };
  await writeFile(file, haproxyConfig({ scope: 'peer', members, ...place, maxConnections: 400 }));
  return {
    programs: [
      await pgbouncer('session', sessionPort),
      await pgbouncer('transaction', transactionPort),
      new ProxyProgram({ name: 'haproxy', file, port: writePort }),
    ],
    autobase: { ...primary.target, port: sessionPort },
    pigsty: { ...primary.target, port: writePort },
  };
}
