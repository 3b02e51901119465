// The jobs that replace a replica's data, on a disk that has no room for two copies.
import { existsSync, readdirSync, renameSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { loopDisksRefused } from '../../../lab/faults/loop-disk.ts';
import type { Job } from '../../../src/core/model/job.ts';
import type { PostgresOptions } from '../../../src/postgres/access/base/options.ts';
import { readRecords, writeRecord } from '../../../src/postgres/jobs/directories/divergence-archive.ts';
import { smallDisk } from '../../support/lone-server.ts';
import { PostgresBench, type PostgresMember, SETTINGS } from '../../support/postgres-member.ts';
import { leaveFree } from '../../support/tight-disk.ts';

const ASIDE = { kind: 'setAside', work: 'diverged' } as const;
/** The reserve of the disk is 36 MB, and the data has more than 20 MB. */
const TOO_LITTLE_MB = 45;

const bench = new PostgresBench();
let leader: PostgresMember;

const clone = () => ({ kind: 'clone', from: leader.asTarget(undefined), settings: SETTINGS }) as const;
const script = (text: string) => ({
  name: 'script',
  words: ['/bin/sh', '-c', text],
  extras: [],
  withParams: false,
  needsNoLeader: true,
});

async function failureOf(member: PostgresMember, job: Job): Promise<string | undefined> {
  const outcome = await member.run(job);
  return outcome.kind === 'failed' ? outcome.problem?.code : undefined;
}

/** A stopped replica, whose record says that the leader has all of its WAL. */
async function crampedReplica(name: string, options: Partial<PostgresOptions> = {}) {
  const disk = smallDisk(400);
  const member = await bench.member(name, { dataDir: join(disk, 'data'), ...options });
  await member.done(clone());
  await member.done({ kind: 'startStandby', follow: clone().from, settings: SETTINGS });
  await member.streams();
  await member.done({ kind: 'stop', mode: 'fast', checkpointFirst: false, why: 'a test' });
  const facts = { cause: 'reclone', reason: 'a test', hold: false, mayBeAcknowledged: true } as const;
  const { recorded } = await member.done({ kind: 'recordDivergence', from: clone().from, ...facts });
  leaveFree(disk, TOO_LITTLE_MB);
  const copies = () => readdirSync(disk).filter((entry) => existsSync(join(disk, entry, 'global/pg_control')));
  return { member, disk, copies, record: recorded?.id ?? '' };
}

describe.skipIf(loopDisksRefused() !== undefined)('without room for two copies', () => {
  beforeAll(async () => void (leader = await bench.primary('leader', SETTINGS)));
  afterAll(() => bench.close());

  test('the old data stays in place until a setting consents', async () => {
    const { member, copies, record } = await crampedReplica('consent');
    expect(await failureOf(member, { ...ASIDE, record })).toBe('KN5240');
    expect(await failureOf(member, { ...ASIDE, removeIfFull: true })).toBe('KN5240');
    expect(copies()).toEqual(['data']);
    await member.done({ ...ASIDE, record, removeIfFull: true });
    await member.done(clone());
    expect(copies()).toEqual(['data']);
  });

  test('commits that may be saved nowhere else are deleted only after their record is discarded', async () => {
    const { member, copies, record } = await crampedReplica('ahead');
    for (const each of await readRecords(member.options))
      await writeRecord(member.options, { ...each, mayBeAhead: true });
    for (const consent of [{ removeIfFull: true }, { remove: true, isConfirmed: true }] as const)
      expect(await failureOf(member, { ...ASIDE, record, ...consent })).toBe('KN5241');
    await member.server.discardDivergence(record);
    await member.done({ ...ASIDE, record });
    expect(copies()).toEqual([]);
  });

  test('keep_data consents for the method that is tried next', async () => {
    const replicaMethods = [{ ...script('exit 1'), keepsData: true }, 'basebackup'] as const;
    const { member, copies, record } = await crampedReplica('delta', { replicaMethods });
    await member.done({ ...ASIDE, record });
    const { from } = clone();
    await failureOf(member, {
      ...clone(),
      from: { ...from, upstream: { ...from.upstream, port: member.options.port } },
    });
    expect(readdirSync(member.options.dataDir)).toContain('base');
    await member.done(clone());
    expect(copies()).toEqual(['data']);
  });

  test('a clone does not start, and deletes only an interrupted clone to make room', async () => {
    const { member, disk, copies } = await crampedReplica('empty');
    const aside = (work: string): string => `${disk}/data.${work}-2030-01-01T000000`;
    renameSync(`${disk}/data`, aside('diverged'));
    expect(await failureOf(member, clone())).toBe('KN5242');
    renameSync(aside('diverged'), aside('clone'));
    await member.done(clone());
    expect(copies()).toEqual(['data']);
  });

  test('a copy of unknown size starts, and is stopped before the disk is full', async () => {
    const disk = smallDisk(400);
    const endless = script(
      `mkdir -p ${disk}/data; while head -c 1M /dev/zero >> ${disk}/data/big; do sleep 0.05; done`,
    );
    const member = await bench.member('unknown', { dataDir: `${disk}/data`, replicaMethods: [endless] });
    leaveFree(disk, TOO_LITTLE_MB);
    expect(await failureOf(member, { ...clone(), from: undefined })).toBe('KN5243');
    expect(existsSync(`${disk}/data/big`)).toBe(false);
  });
});
