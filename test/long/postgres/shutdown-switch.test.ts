import { afterAll, expect, test } from 'vitest';
import { PostgresBench, SETTINGS } from '../../support/postgres-member.ts';

const bench = new PostgresBench();
afterAll(() => bench.close());

test.for(['on', 'off'])('a shutdown with archive_mode %s reports a WAL switch only if it made one', async (mode) => {
  const parameters = { ...SETTINGS.parameters, archive_mode: mode, archive_command: 'true' };
  const member = await bench.primary(mode, { ...SETTINGS, parameters });
  await member.sql('create table last ()');
  const { flushLsn } = await member.primaryStatus();
  await member.done({ kind: 'stop', mode: 'fast', checkpointFirst: false, why: 'a test' });
  const { data } = await member.observe();
  const switchLsn = data.kind === 'cluster' ? data.control.switchLsn : 0n;
  // A background process may add a small record.
  expect(switchLsn && switchLsn >= flushLsn && switchLsn < flushLsn + 65_536n).toBe(mode === 'on' || undefined);
});
