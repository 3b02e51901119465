// Data that may exist nowhere else is neither deleted nor overwritten.
import { execFileSync } from 'node:child_process';
import { existsSync, mkdirSync, readdirSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import type { DivergenceCause } from '../../../src/core/model/divergence-record.ts';
import { loopDisksRefused } from '../../../lab/faults/loop-disk.ts';
import { nameInStateDir } from '../../../src/postgres/access/data/relocate.ts';
import { markUnfinished } from '../../../src/postgres/access/data/unfinished-mark.ts';
import { PostgresBench, type PostgresMember, SETTINGS } from '../../support/postgres-member.ts';
import { eventually } from '../../support/real-clock.ts';

const STOP = { kind: 'stop', mode: 'fast', checkpointFirst: false, why: 'a test' } as const;
const DELTA = {
  name: 'delta',
  words: ['/bin/false'],
  extras: [],
  withParams: false,
  needsNoLeader: true,
  keepsData: true,
} as const;

const bench = new PostgresBench();
let leader: PostgresMember;
let cold: string;

/** Replaces the data directory with a copy of another one, and adds a file by which the copy is recognized. */
function restore({ options }: PostgresMember, from: string): void {
  rmSync(options.dataDir, { recursive: true, force: true });
  execFileSync('cp', ['-a', from, options.dataDir]);
  writeFileSync(join(options.dataDir, 'precious'), '');
}

/** The suffixes, without time, of the directories that were set aside with that file. */
function keptAs({ options }: PostgresMember): readonly string[] {
  const home = join(options.dataDir, '..');
  return readdirSync(home)
    .filter((name) => name.startsWith('data.') && existsSync(join(home, name, 'precious')))
    .map((name) => name.replace(/^data\.|-.*/g, ''));
}

async function record(member: PostgresMember, cause: DivergenceCause): Promise<string> {
  const facts = { cause, reason: 'a test', hold: false, mayBeAcknowledged: true };
  const { recorded } = await member.done({ kind: 'recordDivergence', from: leader.asTarget(undefined), ...facts });
  return recorded?.id ?? '';
}

beforeAll(async () => {
  leader = await bench.primary('leader');
  await leader.done(STOP);
  cold = join(bench.dir, 'cold');
  execFileSync('cp', ['-a', leader.options.dataDir, cold]);
  await leader.done({ kind: 'startPrimary', settings: SETTINGS });
});

afterAll(() => bench.close());

describe('a member with WAL that the leader lost on the same timeline', () => {
  const sourceOf = (name: string): string => join(bench.dir, `${name}-copy`);

  beforeAll(async () => {
    const standby = await bench.standby('standby', leader);
    await leader.sql('CREATE TABLE lost AS SELECT generate_series(1, 10000) AS n');
    const hasTable = async () => (await standby.sql("SELECT FROM pg_class WHERE relname = 'lost'")).length > 0;
    await eventually('the standby has replayed the commit', hasTable);
    await standby.done(STOP);
    await leader.done({ ...STOP, mode: 'immediate' });
    execFileSync('cp', ['-a', standby.options.dataDir, sourceOf('replayed')]);
    execFileSync('cp', ['-a', leader.options.dataDir, sourceOf('crashed')]);
    restore(leader, cold);
    await leader.done({ kind: 'startPrimary', settings: SETTINGS });
  });

  test.each([
    ['replayed', {}],
    ['crashed', {}],
    ['replayed', { replicaMethods: [DELTA] }],
  ])('keeps its data (%s, %j)', async (source, options) => {
    const member = await bench.member(`${source}${Object.keys(options).length}`, options);
    restore(member, sourceOf(source));
    await member.done({
      kind: 'setAside',
      work: 'diverged',
      record: await record(member, 'reinitialize'),
      remove: true,
    });
    expect(keptAs(member)).toEqual(['diverged']);
  });

  test('keeps WAL that it received but did not replay', async () => {
    const member = await bench.member('received');
    restore(member, cold);
    const { dataDir } = member.options;
    await member.done({ kind: 'startStandby', follow: undefined, settings: SETTINGS });
    await member.done(STOP);
    execFileSync('cp', ['-a', join(sourceOf('crashed'), 'pg_wal'), dataDir]);
    await member.done({
      kind: 'setAside',
      work: 'diverged',
      record: await record(member, 'reinitialize'),
      remove: true,
    });
    expect(keptAs(member)).toEqual(['diverged']);
  });
});

describe('a backup that is restored by hand under a leftover marker', () => {
  test.each([
    ['plain', {}],
    ['delta', { replicaMethods: [DELTA] }],
  ])('is not taken for an interrupted clone (%s)', async (name, options) => {
    const member = await bench.member(name, options);
    await markUnfinished(member.options, 'clone');
    restore(member, cold);
    await member.done({ kind: 'setAside', work: 'clone' });
    expect(keptAs(member)).toEqual(['diverged']);
  });

  test('is not given to a keep_data method', async () => {
    const member = await bench.member('retrying', { replicaMethods: [DELTA] });
    const clone = { kind: 'clone', from: undefined, settings: SETTINGS } as const;
    await member.problem(clone);
    restore(member, cold);
    await member.problem(clone);
    expect(keptAs(member)).toEqual(['diverged']);
  });
});

describe.skipIf(loopDisksRefused() !== undefined)('a move that was interrupted between two entries', () => {
  test('is continued into the same directory, and is not added to an older record', async () => {
    const member = await bench.member('halved');
    const { dataDir, stateDir } = member.options;
    restore(member, cold);
    const older = await record(member, 'rewind');
    const first = `${nameInStateDir(member.options, dataDir)}.diverged-2030-01-01T000000`;
    mkdirSync(first, { recursive: true });
    const entries = readdirSync(dataDir);
    renameSync(join(dataDir, 'base'), join(first, 'base'));
    renameSync(join(dataDir, 'global'), join(first, 'global'));
    writeFileSync(join(stateDir, 'unfinished'), 'move-v1 .diverged-2030-01-01T000000\n');
    // An immutable parent is not writable, even for root.
    const home = join(dataDir, '..');
    execFileSync('chattr', ['+i', home]);
    onTestFinished(() => void execFileSync('chattr', ['-i', home]));
    await member.done({ kind: 'setAside', work: 'rewind', remove: true });
    await member.server.discardDivergence(older);
    expect(readdirSync(first)).toEqual(entries);
  });
});
