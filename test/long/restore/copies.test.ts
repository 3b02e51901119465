// What happens to a copy between its extraction and the end of its recovery. A lone server is enough for that.
import { existsSync } from 'node:fs';
import { expect, onTestFinished, test } from 'vitest';
import type { Host } from '../../../src/features/restore/host.ts';
import { endInspection, inspect } from '../../../src/features/restore/inspect.ts';
import type { RestoreRequest } from '../../../src/features/restore/request.ts';
import { LoneServer } from '../../support/lone-server.ts';

function open(host: Host, request: Partial<RestoreRequest>) {
  onTestFinished(async () => void (await endInspection(host)));
  return inspect(host, { target: { kind: 'latest', value: '' }, inspect: true, ...request }, () => undefined);
}

test("another cluster's base backup is refused, although the WAL archive is this cluster's", async () => {
  const [server, other] = [await LoneServer.start(), await LoneServer.start()];
  for (const each of [server, other]) await each.takeBaseBackup();
  const systemId = await server.sql('select system_identifier as value from pg_control_system()');
  const mixed = { ...server.source, from_basebackup: other.source.from_basebackup };

  await expect(open(server.restoreHost({}, systemId), mixed)).rejects.toMatchObject({ problem: { code: 'KN0214' } });
  await expect(open(server.restoreHost(), mixed)).rejects.toMatchObject({ problem: { code: 'KN0216' } });
  expect(existsSync(`${server.dataDir}.inspect`)).toBe(false);
});
