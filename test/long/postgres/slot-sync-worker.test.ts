import { afterAll, expect, test } from 'vitest';
import { childrenOf, isAlive } from '../../../src/system/process-table.ts';
import { PostgresBench, SETTINGS } from '../../support/postgres-member.ts';
import { binDirOf } from '../../support/postgres-versions.ts';
import { eventually } from '../../support/real-clock.ts';

const binDir = binDirOf(18);
const bench = new PostgresBench();
afterAll(() => bench.close());

const parameters = { wal_level: 'logical', hot_standby_feedback: 'on', sync_replication_slots: 'on' };
const settings = { ...SETTINGS, parameters: { ...SETTINGS.parameters, ...parameters } };

// On PostgreSQL 17 and 18 before 18.4, a promotion waits for this worker, and the worker waits for the primary.
test.skipIf(binDir === undefined)(
  'a slot sync worker that waits for a frozen primary ends with the WAL receiver',
  async () => {
    const a = await bench.member('a', { binDir });
    await a.done({ kind: 'bootstrap', settings });
    await a.done({ kind: 'startPrimary', settings });
    await a.server.createSlot('b', 5_000);
    const b = await bench.member('b', { binDir });
    await b.done({ kind: 'clone', from: a.asTarget('b'), settings });
    await b.done({ kind: 'startStandby', follow: a.asTarget('b'), settings });
    await b.streams();
    const primary = (await a.observe()).postmaster;
    const standby = (await b.observe()).postmaster;
    if (primary === undefined || standby === undefined) throw new Error('PostgreSQL is not running');
    const workers = () => childrenOf(standby, (title) => title.endsWith('slotsync worker'));
    await eventually('the worker has started', () => workers().length === 1);
    const [worker] = workers();
    if (worker === undefined) throw new Error('the worker has exited');

    for (const { pid } of [primary, ...childrenOf(primary, () => true)]) process.kill(pid, 'SIGSTOP');
    const waiting =
      "SELECT 1 FROM pg_stat_activity WHERE backend_type = 'slotsync worker' AND wait_event ILIKE 'libpq%'";
    await eventually('the worker waits for the primary', async () => (await b.sql(waiting)).length === 1);

    await b.done({ kind: 'cutOff', settings });
    await eventually('the worker has exited', () => !isAlive(worker));
    expect(await b.done({ kind: 'promote', term: 2, aboveTimeline: 1, settings })).toMatchObject({ timeline: 2 });
  },
);
