// What happens to a copy between its extraction and the end of its recovery. A lone server is enough for that.
import { existsSync, statSync } from 'node:fs';
import { expect, onTestFinished, test } from 'vitest';
import { Redacted } from '../../../src/core/model/redacted.ts';
import { isVerifierOf } from '../../../src/postgres/access/sql/password-verifier.ts';
import { TargetMissed } from '../../../src/features/restore/copy/recover.ts';
import type { Instance } from '../../../src/features/copies/instance.ts';
import { endInspection, inspect } from '../../../src/features/restore/inspect.ts';
import type { RestoreRequest } from '../../../src/features/restore/request.ts';
import { LoneServer, valueAt } from '../../support/lone-server.ts';
import { binDirOf } from '../../support/postgres-versions.ts';
import { scratchDirectory } from '../../support/restores.ts';

function open(host: Instance, request: Partial<RestoreRequest>) {
  onTestFinished(async () => void (await endInspection(host)));
  return inspect(host, { target: { kind: 'latest', value: '' }, inspect: true, ...request }, () => undefined);
}

test("another cluster's base backup is refused, although the WAL archive is this cluster's", async () => {
  const server = await LoneServer.start();
  const other = await LoneServer.start();
  for (const each of [server, other]) await each.takeBaseBackup();
  const systemId = await server.sql('select system_identifier as value from pg_control_system()');
  const mixed = { ...server.source, from_basebackup: other.source.from_basebackup };

  await expect(open(server.restoreHost({}, systemId), mixed)).rejects.toMatchObject({ problem: { code: 'KN0214' } });
  await expect(open(server.restoreHost(), mixed)).rejects.toMatchObject({ problem: { code: 'KN0216' } });
  expect(existsSync(`${server.dataDir}.inspect`)).toBe(false);
});

test.each([
  ['is too long for a socket', 'x'.repeat(100)],
  ['has a comma', 'a,b'],
])('a copy is recovered although the path of the state directory %s', async (_, name) => {
  const server = await LoneServer.start();
  await server.takeBaseBackup();
  const usual = server.restoreHost();
  const host = { ...usual, context: { ...usual.context, dir: `${scratchDirectory(name)}/${name}` } };

  const { port, socket_dir: socketDir } = await open(host, server.source);

  expect(await valueAt({ host: socketDir, port }, 'select 1 as value')).toBe('1');
  expect(statSync(socketDir).mode & 0o777).toBe(0o700);
  await endInspection(host);
  expect(existsSync(socketDir)).toBe(false);
});

test.each([
  ['keeps the salt of a password that is still right', 'current', true],
  ['replaces a password that has changed since', 'earlier', false],
])('a restored copy %s', async (_, password, isKept) => {
  const server = await LoneServer.start();
  await server.sql(`alter role postgres password '${password}'`);
  await server.takeBaseBackup();
  const host = server.restoreHost();
  host.member.config().postgresql.superuser.password = new Redacted('current');

  const { port, socket_dir: socketDir } = await open(host, server.source);

  const query = "select rolpassword as value from pg_authid where rolname = 'postgres'";
  const restored = await valueAt({ host: socketDir, port }, query);
  expect(isVerifierOf(restored, 'current')).toBe(true);
  expect(restored === (await server.sql(query))).toBe(isKept);
});

test.skipIf(binDirOf(12) === undefined)('on PostgreSQL 12, a missed target allows trying an older backup', async () => {
  const server = await LoneServer.start(12);
  await server.takeBaseBackup();
  const request = { ...server.source, target: { kind: 'name', value: 'never created' } } as const;
  await expect(open(server.restoreHost(), request)).rejects.toBeInstanceOf(TargetMissed);
});
