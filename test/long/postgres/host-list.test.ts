// standby_cluster.host may list every member of the remote cluster.
import { afterAll, beforeAll, expect, test } from 'vitest';
import { withConnection } from '../../../src/postgres/access/sql/sql-connection.ts';
import { replicationPlace } from '../../../src/postgres/access/sql/sql-places.ts';
import { deadlineIn } from '../../../src/system/deadline.ts';
import { PostgresBench, type PostgresMember, SETTINGS } from '../../support/postgres-member.ts';
import { realClock } from '../../support/real-clock.ts';

const PRIMARY = '127.0.0.1';
const STANDBY = '127.0.0.2';
const ABSENT = '127.0.0.3';
const bench = new PostgresBench();
let a: PostgresMember;

beforeAll(async () => {
  a = await bench.primary('a');
  const b = await bench.member('b', { listenAddresses: STANDBY, localHost: STANDBY, port: a.options.port });
  await b.done({ kind: 'clone', from: a.asTarget(undefined), settings: SETTINGS });
  await b.done({ kind: 'startStandby', follow: a.asTarget(undefined), settings: SETTINGS });
});
afterAll(() => bench.close());

function reachedAddress(...hosts: string[]) {
  const place = replicationPlace(a.options, { host: hosts.join(','), port: a.options.port });
  const deadline = deadlineIn(realClock, 10_000);
  return withConnection(place, 'test', deadline, (sql) =>
    sql.value('SHOW listen_addresses', 'listen_addresses', deadline),
  );
}

test('a list reaches its primary', async () => {
  expect(await reachedAddress(ABSENT, STANDBY, PRIMARY)).toBe(PRIMARY);
});

test('a single host may be a standby', async () => {
  expect(await reachedAddress(STANDBY)).toBe(STANDBY);
});

test('a list without a primary fails with the reason for each host', async () => {
  await expect(reachedAddress(ABSENT, STANDBY)).rejects.toThrow(/127.0.0.3: .*; 127.0.0.2: it is a standby/);
});
