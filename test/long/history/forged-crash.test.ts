// What a client's text can and cannot do on a real server.
import { readFileSync } from 'node:fs';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { oneLineSql } from '../../../src/core/model/one-line-sql.ts';
import { identifier, literal } from '../../../src/core/model/sql-quote.ts';
import { readCrashes } from '../../../src/postgres/observe/health/crash-record.ts';
import { CrashWatch } from '../../../src/postgres/observe/health/crash-watch.ts';
import { PostgresBench, type PostgresMember, SETTINGS } from '../../support/postgres-member.ts';

const settings = { ...SETTINGS, parameters: { ...SETTINGS.parameters, restart_after_crash: 'on' } };
const bench = new PostgresBench();
let member: PostgresMember;

beforeAll(async () => {
  member = await bench.member('a');
  await member.done({ kind: 'bootstrap', settings });
  await member.done({ kind: 'startPrimary', settings });
});
afterAll(() => bench.close());

test('a printed statement names the same object', async () => {
  const name = 'a\n"b\\\u001B';
  await member.sql(oneLineSql(`create table ${identifier(name)} as select ${literal(name)} as value`));
  expect(await member.sql(`table ${identifier(name)}`)).toEqual([{ value: name }]);
});

test('a crash in the log counts only if the processes confirm it', async () => {
  const { dataDir, stateDir } = member.options;
  const postmaster = { pid: Number.parseInt(readFileSync(`${dataDir}/postmaster.pid`, 'utf8')), startTicks: 0 };
  const clock = { nowMs: 0, bootMs: (): number => clock.nowMs };
  const watch = new CrashWatch({ ...member.options, clock, log: { log: () => undefined }, fencedMs: () => undefined });
  const crashes = () => watch.check(postmaster).then(() => readCrashes(stateDir));
  await crashes();
  await member.sql("do $$ begin raise log 'server process (PID 7) exited with exit code 9'; end $$");
  expect(await crashes()).toEqual([]);
  clock.nowMs += 60_000;
  expect(await crashes()).toEqual([]);
  await expect(member.sql("copy (select) to program 'kill -9 $PPID'")).rejects.toThrow(/./);
  await expect.poll(crashes, { timeout: 30_000 }).toMatchObject([{ signal: 9 }]);
});
