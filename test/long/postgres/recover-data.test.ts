// What `setup recover` reads from a node's data and how it moves that data, on servers without agents.
import { execFileSync } from 'node:child_process';
import * as fs from 'node:fs';
import { expect, it, onTestFinished } from 'vitest';
import { chooseLeader, provenLoss, type ReadableData } from '../../../src/core/explain/survivors.ts';
import { type Lsn, lsnFromText, lsnToText } from '../../../src/core/model/lsn.ts';
import { until } from '../../../src/local/wait.ts';
import { linksOf, relink } from '../../../src/postgres/access/data/linked-directories.ts';
import { segmentName } from '../../../src/postgres/access/formats/wal-segments.ts';
import { INSPECT_DATA, SET_DATA_ASIDE } from '../../../src/setup/recover/on-node.ts';
import { deadlineIn } from '../../../src/system/deadline.ts';
import { LoneServer, valueAt } from '../../support/lone-server.ts';
import { binDirOf, describeVersions } from '../../support/postgres-versions.ts';
import { realClock } from '../../support/real-clock.ts';
import { survivingCopy } from '../../support/surviving-copy.ts';

const SEGMENT_BYTES = 2n ** 20n;
const context = () => ({ deadline: deadlineIn(realClock, 30_000), progress: () => undefined });
const segmentAt = (dataDir: string, at: bigint): string => `${dataDir}/pg_wal/${segmentName(1, at, SEGMENT_BYTES)}`;

function damage(dataDir: string, at: Lsn): void {
  const offset = Number(at % SEGMENT_BYTES);
  fs.writeFileSync(segmentAt(dataDir, at), fs.readFileSync(segmentAt(dataDir, at)).fill(0, offset, offset + 64));
}

async function commit(server: LoneServer): Promise<Lsn> {
  await server.sql('CREATE TABLE IF NOT EXISTS t (n int); INSERT INTO t SELECT generate_series(1, 20000)');
  return lsnFromText(await server.sql('SELECT pg_current_wal_flush_lsn() AS value')) as Lsn;
}

async function standbyOf(primary: LoneServer) {
  const dataDir = `${primary.dir}/standby`;
  const control = (...args: string[]) => primary.run('pg_ctl', '-D', dataDir, '-l', `${dataDir}.log`, ...args);
  await primary.run('pg_basebackup', '-D', dataDir, '-NR', '--checkpoint=fast');
  onTestFinished(async () => void (await Promise.allSettled([control('stop', '-mi')])));
  await control('start', '-o', '-p 5433');
  const value = (sql: string) => valueAt({ host: primary.dir, port: 5433 }, `SELECT ${sql} AS value`);
  const reaches = (what: 'replay' | 'receive', at: Lsn) =>
    until(what, async () => (await value(`pg_last_wal_${what}_lsn() >= '${lsnToText(at)}'`)) === 'true', 20_000);
  return { dataDir, control, value, reaches };
}

describeVersions([13, 19], 'a survivor with PostgreSQL %i', (majorVersion) => {
  const start = () => LoneServer.start(majorVersion, undefined, { autovacuum: 'off' });
  const inspect = async (dataDir: string, binDir = binDirOf(majorVersion) ?? '') => ({
    ...((await INSPECT_DATA.run({ dataDir, binDir, majorVersion }, context())) as ReadableData),
    name: 'pg3',
    tags: {},
  });

  it('is read to its end beside zero-filled segments, and is never missing when it cannot be read', async () => {
    const server = await start();
    const { dataDir } = server;
    const end = await commit(server);
    await server.run('pg_ctl', 'stop', '-mi', '-D', dataDir);
    for (let next = 1n; next <= 40n; next++)
      execFileSync('truncate', ['-s', String(SEGMENT_BYTES), segmentAt(dataDir, end + next * SEGMENT_BYTES)]);
    const node = await inspect(dataDir);
    expect(node.position.lsn).toBeGreaterThanOrEqual(end);
    expect(chooseLeader([node], undefined)).toMatchObject({ name: 'pg3', wasPrimary: true });
    expect(chooseLeader([await inspect(dataDir, server.dir)], undefined)).toMatchObject({ code: 'KN2615' });
    for (const path of ['pg_wal', 'global/pg_control']) {
      fs.rmSync(`${dataDir}/${path}`, { recursive: true });
      expect(chooseLeader([await inspect(dataDir)], undefined)).toMatchObject({ code: 'KN2615' });
    }
  });

  it('lacks confirmed commits after damage, and is refused if it has replayed the damaged WAL', async () => {
    const primary = await start();
    const standby = await standbyOf(primary);
    const early = await commit(primary);
    await standby.reaches('replay', await commit(primary));
    await standby.value('pg_wal_replay_pause()');
    const late = await commit(primary);
    const confirmed = await commit(primary);
    await standby.reaches('receive', confirmed);
    const intact = await inspect(standby.dataDir);
    const view = survivingCopy({ standbys: 'pg3', timeline: 1, confirmed: Number(confirmed) });
    expect(provenLoss(intact, view)).toBeUndefined();

    damage(standby.dataDir, late);
    expect(provenLoss(await inspect(standby.dataDir), undefined)).toContain('but it had reached');
    await standby.control('stop');
    const damaged = await inspect(standby.dataDir);
    expect(chooseLeader([damaged], undefined)).toMatchObject({ position: { timeline: 1, lsn: late } });
    expect(provenLoss(damaged, view)).toContain(`had confirmed ${lsnToText(confirmed)}`);

    damage(standby.dataDir, early);
    expect(chooseLeader([await inspect(standby.dataDir)], undefined)).toMatchObject({ code: 'KN2616' });
    damage(primary.dataDir, early);
    expect(chooseLeader([await inspect(primary.dataDir)], undefined)).toMatchObject({ code: 'KN2616' });
    await primary.sql('CHECKPOINT');
    expect(chooseLeader([await inspect(primary.dataDir)], undefined)).toMatchObject({ name: 'pg3' });
  });

  it('is on a new timeline only once it has a record of it', async () => {
    const primary = await start();
    const standby = await standbyOf(primary);
    await standby.reaches('replay', await commit(primary));
    await standby.control('promote');
    await standby.control('stop', '-mi');
    await commit(primary);
    fs.copyFileSync(`${standby.dataDir}/pg_wal/00000002.history`, `${primary.dataDir}/pg_wal/00000002.history`);
    const nodes = [await inspect(primary.dataDir), await inspect(standby.dataDir)];
    expect(nodes.map(({ position }) => position.timeline)).toEqual([1, 2]);
    expect(chooseLeader(nodes, undefined)).toBe(nodes[1]);
  });
});

it.each([0, 1, 2])(
  'sets data aside with its tablespace, once, after %i steps of an interrupted call',
  async (steps) => {
    const server = await LoneServer.start();
    const { dataDir, dir } = server;
    const { uid, gid } = fs.statSync(dataDir);
    await server.sql(`CREATE TABLESPACE far LOCATION '${dir}/state'`);
    await server.sql('CREATE TABLE t TABLESPACE far AS SELECT 7 AS value');
    await server.pgCtl('stop');
    const move = (suffix: string) => SET_DATA_ASIDE.run({ dataDir, suffix, uid }, context());
    await expect(SET_DATA_ASIDE.run({ dataDir, suffix: '.no', uid: uid + 1 }, context())).rejects.toThrow('belong');
    const kept = steps === 0 ? 'state.a' : 'state.before-recovery-1';
    if (steps >= 1) for (const link of await linksOf(dataDir)) await relink(link, `${dir}/${kept}`);
    if (steps >= 2) fs.renameSync(`${dir}/state`, `${dir}/${kept}`);
    await move('.a');
    await move('.b');
    expect(fs.readdirSync(dir)).toEqual(['archive', 'data', 'data.a', 'log', 'state', kept]);
    for (const path of [dataDir, `${dir}/state`]) {
      expect(fs.readdirSync(path)).toEqual([]);
      expect(fs.statSync(path)).toMatchObject({ uid, gid });
    }
    fs.renameSync(`${dataDir}.a`, dataDir);
    await server.pgCtl('start');
    expect(await server.sql('SELECT value FROM t WHERE pg_is_in_recovery()')).toBe('7');
  },
  60_000,
);
