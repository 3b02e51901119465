import { expect, onTestFinished, test } from 'vitest';
import { NO_SERVER_HEALTH } from '../../../src/core/model/health.ts';
import { withStream } from '../../../src/postgres/access/processes/receiver-process.ts';
import { PostgresBench, type PostgresMember, SETTINGS } from '../../support/postgres-member.ts';

const receivesWal = async (member: PostgresMember) =>
  withStream({ ...NO_SERVER_HEALTH, rejects: true }, (await member.observe()).postmaster).receivesWal;

test.each(['on', 'off'])(
  'the processes show whether a standby streams, with titles %s',
  async (update_process_title) => {
    const bench = new PostgresBench();
    onTestFinished(() => bench.close());
    const a = await bench.primary('a');
    const b = await bench.standby('b', a, {
      ...SETTINGS,
      parameters: { ...SETTINGS.parameters, update_process_title },
    });
    await a.sql('create table written ()');
    await expect.poll(() => receivesWal(b), { timeout: 20_000 }).toBe(true);
    expect(await receivesWal(a)).toBeUndefined();
    await a.server.kill(5_000);
    await expect.poll(() => receivesWal(b), { timeout: 20_000 }).toBe(false);
  },
);
