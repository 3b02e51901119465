// What a service must still do after a reload. This code runs on the host.
import { readFile } from 'node:fs/promises';
import { Socket } from 'node:net';
import { Client } from 'pg';
import { reasonOf } from '../../core/basics/thrown.ts';
import { AUTH_USER } from '../../features/routing/pgbouncer/auth-sql.ts';
import { passwordInAuthFile } from '../../features/routing/pgbouncer/config.ts';
import type { Deadline } from '../../system/deadline.ts';
import { shellQuote } from '../../system/shell-quote.ts';
import { runCommand } from '../remote/on-host.ts';
import { SERVICES } from '../remote/services.ts';
import { PATHS, type Unit, UNITS } from '../render/layout.ts';

export interface Service {
  readonly unit: Unit;
  readonly address: string;
  /** The text of route.sh. The host's own copy may belong to another release. */
  readonly routeScript: string;
  readonly ports: Readonly<Record<'api' | 'postgres' | 'write' | 'pool' | 'stats', number>>;
}

/** Resolves with what is wrong, if anything. */
export type Check = () => Promise<string | undefined>;

const ANSWER_S = 3;

/** A reload leaves the main process in place, so a new one means that the service has crashed. */
export async function serviceChecks(
  { unit, address, ports, routeScript }: Service,
  deadline: Deadline,
): Promise<readonly Check[]> {
  const succeeds =
    (command: string, fault: string): Check =>
    () =>
      runCommand(`${routeScript}${command}`, deadline).then(
        () => undefined,
        () => fault,
      );
  const reachesPostgres = (host: string, port: number): Check =>
    succeeds(
      `exec 3<>${tcpPath(host, port)}; printf %b "$PING" >&3; read -r -n 1 -t ${ANSWER_S} -u 3`,
      `PostgreSQL does not answer on port ${port}`,
    );
  const pid = Number(await runCommand(SERVICES.mainPid(unit), deadline));
  const own: Partial<Record<Unit, readonly Check[]>> = {
    [UNITS.agent]: [
      succeeds(`: <${tcpPath(address, ports.api)}`, `the REST API does not listen on port ${ports.api}`),
      reachesPostgres(address, ports.postgres),
    ],
    [UNITS.haproxy]: [
      succeeds(`has_route ${ports.stats} ${ports.write} ${ANSWER_S}`, 'it has no route to the primary'),
    ],
    // The console works without a primary.
    [UNITS.pgbouncer]: [
      () => poolFault(ports.pool, 'pgbouncer', 'SHOW VERSION'),
      () => poolFault(ports.pool, 'postgres', 'SELECT 1'),
    ],
  };
  return [succeeds(`[ -d /proc/${pid} ]`, 'its process has exited'), ...(own[unit] ?? [])];
}

function tcpPath(host: string, port: number): string {
  return shellQuote(`/dev/tcp/${host}/${port}`);
}

/** Logs in with TLS, as applications must. The certificate is not issued for the loopback address. */
export async function poolFault(port: number, database: string, sql: string): Promise<string | undefined> {
  const socket = new Socket();
  const timer = setTimeout(() => socket.destroy(new Error('timed out')), 1000 * ANSWER_S);
  try {
    const password = passwordInAuthFile(await readFile(PATHS.pgbouncerUsers, 'utf8')) ?? '';
    const login = { host: '127.0.0.1', port, database, user: AUTH_USER, password };
    const client = new Client({ ...login, ssl: { rejectUnauthorized: false }, stream: () => socket });
    // The running query receives the error too.
    client.on('error', () => undefined);
    await client.connect();
    await client.query(sql);
    await client.end();
    return undefined;
  } catch (error) {
    return `a query through port ${port} fails: ${reasonOf(error)}`;
  } finally {
    clearTimeout(timer);
    socket.destroy();
  }
}
