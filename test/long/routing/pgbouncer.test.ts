// The driver and the resumer on a real PgBouncer without PostgreSQL.
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { Client } from 'pg';
import { describe, expect, onTestFinished, test } from 'vitest';
import { AUTH_USER } from '../../../src/features/routing/pgbouncer/auth-sql.ts';
import { authFileLine, databasesSection, pgbouncerConfig } from '../../../src/features/routing/pgbouncer/config.ts';
import { AdminConsole } from '../../../src/features/routing/pgbouncer/console.ts';
import { PgbouncerDriver, type PgbouncerSettings } from '../../../src/features/routing/pgbouncer/driver.ts';
import { freePorts } from '../../../src/local/network/ports.ts';
import { until } from '../../../src/local/wait.ts';
import { member } from '../../support/core-builders.ts';
import { NEEDS_PROXIES } from '../../support/routing.ts';
import { asNobody, DriverRig, listening } from './driver-rig.ts';

const at = (name: string, port: number) => member(name, { connUrl: `postgres://127.0.0.1:${port}/postgres` });

/** The console requires TLS, as it does for every client then. */
async function setUp(settings: Record<string, string> = {}) {
  const rig = new DriverRig();
  const [port = 0, portA = 0, portB = 0] = await freePorts(3);
  const path = (name: string): string => join(rig.dir, name);
  const file = path('pgbouncer.ini');
  const databasesFile = path('databases.ini');
  const authFile = path('users');
  const clientTls = rig.certificates();
  writeFileSync(authFile, authFileLine('secret'));
  writeFileSync(databasesFile, databasesSection({ host: '127.0.0.1', port: portA }));
  const place = { bind: '127.0.0.1', port, socketDir: '', authFile, databasesFile, clientTls };
  writeFileSync(file, pgbouncerConfig({ scope: 'demo', ...place, settings }));
  const pgbouncer = await rig.start({ name: 'pgbouncer', file, port });
  const login = { host: '127.0.0.1', port, username: AUTH_USER, password: 'secret' };
  const newDriver = (more: Partial<PgbouncerSettings> = {}): PgbouncerDriver => {
    const driver = new PgbouncerDriver({ ...login, databasesFile, ...more }, rig.context);
    onTestFinished(() => driver.close());
    return driver;
  };
  const requestHold = (pauseMs = 20_000): void => {
    rig.keys = [{ key: 'holds/1', revision: 1, value: { version: 1, id: '1', term: 10, pauseMs } }];
  };
  const resumes = (): number => pgbouncer.log().split('RESUME command issued').length - 1;
  const a = at('a', portA);
  const b = at('b', portB);
  rig.show([a, b]);
  return { rig, a, b, pgbouncer, login, databasesFile, newDriver, requestHold, resumes };
}

const reaches = (driver: PgbouncerDriver, state: string | undefined) =>
  until(`the pause is ${state}`, async () => (await driver.sync()).hold?.state === state);

describe.skipIf(NEEDS_PROXIES[0])('PgBouncer', () => {
  test('is resumed only after it points at the new primary, even by another router', async () => {
    const { rig, a, b, newDriver, requestHold, resumes } = await setUp();
    const first = newDriver();
    requestHold();
    await reaches(first, 'paused');
    first.close();
    rig.keys = [];
    rig.show([]);
    const second = newDriver();
    await reaches(second, 'paused');
    expect(resumes()).toBe(0);
    rig.show([b, a], 11);
    expect(await second.sync()).toMatchObject({ writesTo: 'b', hold: undefined, problem: undefined });
    expect(resumes()).toBe(1);
  });

  test('is resumed at the deadline by the separate process, and not paused again for the same request', async () => {
    const { rig, newDriver, requestHold, resumes } = await setUp();
    const driver = newDriver();
    requestHold(4_000);
    await reaches(driver, 'paused');
    driver.close();
    await until('it is resumed', () => resumes() === 1);
    const next = newDriver();
    expect([(await next.sync()).hold, (await next.sync()).hold]).toEqual([undefined, undefined]);
    expect(rig.events).toEqual(['KN0455']);
  });

  test('is not paused by a notice, and is resumed by the process that the notice started', async () => {
    const { rig, pgbouncer, newDriver, requestHold, resumes } = await setUp();
    const driver = newDriver();
    const notice = { key: 'notices/1', revision: 1, value: { version: 1, id: '1' } };
    rig.keys = [notice];
    expect(await driver.sync()).toMatchObject({ preparedFor: '1', hold: undefined });
    expect(pgbouncer.log()).not.toContain('PAUSE');
    requestHold(4_000);
    rig.keys = [notice, ...rig.keys];
    await reaches(driver, 'paused');
    driver.close();
    await until('it is resumed', () => resumes() === 1);
  });

  test('connects to a new primary without waiting for server_login_retry, and keeps that setting', async () => {
    const { rig, a, pgbouncer, login, newDriver } = await setUp({
      server_login_retry: '3600',
      log_disconnections: '1',
    });
    const driver = newDriver();
    await driver.sync();
    const client = new Client({ ...login, user: 'app', database: 'postgres', ssl: { rejectUnauthorized: false } });
    client.on('error', () => undefined).connect(() => undefined);
    await until('a login has failed', () => /connect failed|Connection refused/.test(pgbouncer.log()));
    let connections = 0;
    const server = createServer((socket) => {
      connections += 1;
      socket.destroy();
    });
    rig.show([at('b', await listening(server)), a], 11);
    expect(await driver.sync()).toMatchObject({ writesTo: 'b', problem: undefined });
    await until('it connects', () => connections > 0, 10_000);
    const admin = await AdminConsole.open(login);
    expect(await admin.setting('server_login_retry').finally(() => admin.close())).toBe(3600);
  });

  test('replaces its connections at the start, and after each reload of HAProxy', async () => {
    const { rig, pgbouncer, newDriver } = await setUp();
    const driver = newDriver({ databasesFile: undefined });
    const counts = [];
    for (const pid of [1, 1, undefined, 2, 2]) {
      rig.haproxy = { pid, isReady: true, writesTo: 'a' };
      await driver.sync();
      counts.push(pgbouncer.log().split('RECONNECT command issued').length - 1);
    }
    expect(counts).toEqual([1, 1, 1, 2, 2]);
  });

  test('is paused again after a restart', async () => {
    const { rig, pgbouncer, newDriver, requestHold, login } = await setUp();
    const driver = newDriver();
    requestHold();
    await reaches(driver, 'paused');
    await pgbouncer.kill();
    expect(await driver.sync()).toMatchObject({ hold: { state: 'failed' }, problem: { code: 'KN0450' } });
    await pgbouncer.start();
    await reaches(driver, 'paused');
    expect(rig.events).toEqual(['KN0456']);
    const admin = await AdminConsole.open(login);
    expect(await admin.pause().finally(() => admin.close())).toBe(false);
    rig.keys = [];
    await reaches(driver, undefined);
  });

  test('stays paused if an operator paused it first', async () => {
    const { rig, newDriver, requestHold, login } = await setUp();
    const admin = await AdminConsole.open(login);
    onTestFinished(() => admin.close());
    await admin.pause();
    const driver = newDriver();
    requestHold();
    await reaches(driver, 'paused');
    rig.keys = [];
    await reaches(driver, undefined);
    expect(await admin.resume()).toBe(true);
  });

  test('a wrong password and a user without admin rights are reported', async () => {
    const { rig, newDriver, requestHold } = await setUp({ admin_users: '', stats_users: AUTH_USER });
    expect((await newDriver({ password: 'wrong' }).sync()).problem?.code).toBe('KN0451');
    const driver = newDriver();
    requestHold();
    await reaches(driver, 'failed');
    expect((await driver.sync()).problem?.message).toContain('admin access needed');
    rig.keys = [];
    await reaches(driver, undefined);
  });

  test.runIf(process.getuid?.() === 0)('an included file that is not writable is reported', async () => {
    const { rig, a, b, newDriver } = await setUp();
    const driver = newDriver();
    rig.show([b, a], 11);
    expect(await asNobody(() => driver.sync())).toMatchObject({ writesTo: 'a', problem: { code: 'KN0452' } });
  });

  test('a reload that fails silently and a missing file are reported, and retried', async () => {
    const { rig, a, b, pgbouncer, databasesFile, newDriver } = await setUp();
    const [config, databases] = [pgbouncer.file, databasesFile].map((file) => readFileSync(file, 'utf8'));
    const driver = newDriver();
    writeFileSync(pgbouncer.file, `broken\n${config}`);
    rig.show([b, a], 11);
    const { problem, writesTo } = await driver.sync();
    // Newer versions report the failure themselves.
    expect(['KN0453', 'KN0451']).toContain(problem?.code);
    expect(writesTo).toBe('a');
    writeFileSync(pgbouncer.file, config ?? '');
    rmSync(databasesFile);
    expect((await driver.sync()).problem?.code).toBe('KN0452');
    writeFileSync(databasesFile, databases ?? '');
    expect(await driver.sync()).toMatchObject({ writesTo: 'b', problem: undefined });
  });
});
