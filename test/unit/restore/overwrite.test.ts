// Which files a restore gives up to make room. The directories are real; the agent and etcd are not.
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import type { ClusterView } from '../../../src/core/model/cluster.ts';
import { applyMove, planExchange } from '../../../src/features/copies/exchange.ts';
import { removeParked } from '../../../src/features/copies/places.ts';
import { giveUpData } from '../../../src/features/restore/run/overwrite.ts';
import { leaderKey, member, view } from '../../support/core-builders.ts';
import { realClock } from '../../support/real-clock.ts';

const TABLES = ['data/global/pg_control', 'data/base/1/10', 'space/PG_15_1/1/11'];
const OTHERS = ['data/PG_VERSION', 'data/server.key', 'wal/segment', 'space/PG_14_1/1/12'];
const RECORD = { run: { id: 'r1', member: 'a', phase: 'preparing', overwrites: true }, restored: undefined } as const;
const LED = {
  restore: { value: RECORD, revision: 11 },
  leader: leaderKey('b'),
  members: [member('a'), member('b', { role: 'primary' })],
};
const IN_SYNC = { sync: { value: { leader: 'b', voters: ['a'], quorum: 0 }, revision: 1 } };

const succeed = () => Promise.resolve();

/** Member a, with a tablespace and a separate WAL directory. Each read of etcd returns the next view. */
function replica(...views: Partial<ClusterView>[]) {
  const dir = mkdtempSync(`${tmpdir()}/kornak-overwrite-test-`);
  onTestFinished(() => rmSync(dir, { recursive: true }));
  const place = (name: string): string => {
    mkdirSync(dirname(`${dir}/${name}`), { recursive: true });
    return `${dir}/${name}`;
  };
  for (const name of [...TABLES, ...OTHERS]) writeFileSync(place(name), '15');
  symlinkSync(`${dir}/space`, place('data/pg_tblspc/7'));
  symlinkSync(`${dir}/wal`, place('data/pg_wal'));
  const host = {
    context: { name: 'a', clock: realClock, dcs: { read: () => Promise.resolve({ view: view(views.shift()) }) } },
    member: { stateDir: dir, status: () => ({ rule: 'Q08' }) },
    dataDir: `${dir}/data`,
    signal: new AbortController().signal,
  };
  const journal = { label: 'new', request: { overwrite: true }, overwritten: 'begun', tablespaces: [] };
  const overwrite = {
    journal,
    update: (change: object) => Object.assign(journal, change),
    operation: { confirm: succeed, progress: succeed },
    stop: { stopForOverwrite: succeed, assertOwned: succeed },
  };
  const files = () => [...TABLES, ...OTHERS].filter((name) => existsSync(`${dir}/${name}`));
  return { dir, place, journal, files, giveUp: () => giveUpData(host as never, overwrite as never) };
}

test("only the member's own tables are deleted, and the restored ones take their places", async () => {
  const { dir, place, journal, files, giveUp } = replica(LED);
  const dataDir = `${dir}/data`;
  await giveUp();
  await removeParked(dataDir, 'new', journal.tablespaces);
  expect(files()).toEqual(OTHERS);
  expect(existsSync(`${dir}/space/kornak.new`)).toBe(false);
  expect(readFileSync(`${dir}/unfinished`, 'utf8')).toBe('clone\n');

  for (const name of ['space/kornak.new/PG_15_1/1/11', 'wal.new/segment']) writeFileSync(place(name), 'restored');
  symlinkSync(`${dir}/space/kornak.new`, place('data.new/pg_tblspc/7'));
  symlinkSync(`${dir}/wal.new`, place('data.new/pg_wal'));
  for (const move of await planExchange({ dataDir, incomingLabel: 'new', keptLabel: 'old', majorVersion: 15 }))
    await applyMove(move, undefined);
  await removeParked(dataDir, 'old', []);
  for (const name of ['space/PG_15_1/1/11', 'wal/segment']) expect(readFileSync(place(name), 'utf8')).toBe('restored');
  expect(existsSync(`${dir}/wal.old`)).toBe(false);
});

test('nothing is deleted if the primary is lost before it has removed the member from /sync', async () => {
  const { dir, files, giveUp } = replica({ ...LED, ...IN_SYNC }, IN_SYNC);
  await expect(giveUp()).rejects.toMatchObject({ problem: { code: 'KN0260' } });
  expect(files()).toEqual([...TABLES, ...OTHERS]);
  expect(existsSync(`${dir}/unfinished`)).toBe(false);
});
