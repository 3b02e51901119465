// Clones and copies that are interrupted by the agent's exit, a full disk or a power failure.
import { execFileSync, spawn } from 'node:child_process';
import { cpSync, existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join, relative } from 'node:path';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import type { Job } from '../../../src/core/model/job.ts';
import { POSTGRES_ERRORS } from '../../../src/errors/postgres.ts';
import { title } from '../../../src/system/process-table.ts';
import { LoopDisk, loopDisksRefused } from '../../../lab/faults/loop-disk.ts';
import { PostgresBench, type PostgresMember, SETTINGS } from '../../support/postgres-member.ts';
import { eventually } from '../../support/real-clock.ts';

const refused = loopDisksRefused();
const STOP = { kind: 'stop', mode: 'fast', checkpointFirst: false, why: 'a test' } as const;
const BY_METHOD = { kind: 'clone', from: undefined, settings: SETTINGS } as const;

const bench = new PostgresBench();
const disks: LoopDisk[] = [];
let a: PostgresMember;
let cold: string;

beforeAll(async () => {
  a = await bench.primary('a');
  await a.done(STOP);
  cold = join(bench.dir, 'cold');
  execFileSync('cp', ['-a', a.options.dataDir, cold]);
  await a.done({ kind: 'startPrimary', settings: SETTINGS });
});

afterAll(async () => {
  for (const disk of disks) disk.dispose();
  await bench.close();
});

/** A member that is cloned by a shell script, whose `$1` is the data directory. */
function clonedBy(name: string, script: string): Promise<PostgresMember> {
  const words = ['/bin/sh', '-c', script, 'sh', join(bench.dir, name, 'data')];
  return bench.member(name, { replicaMethods: [{ name, words, extras: [], withParams: false, needsNoLeader: true }] });
}

describe('a user’s program that fills the data directory', () => {
  test('is killed before the directory is reused, if it has outlived its agent', async () => {
    const member = await clonedBy(
      'orphan',
      'mkdir "$1"; echo $$ > "$1/pid.new"; mv "$1/pid.new" "$1/pid"; exec sleep 60',
    );
    const file = join(member.options.dataDir, 'pid');
    void member.run(BY_METHOD);
    await eventually('it runs', () => existsSync(file));
    const env = Object.fromEntries(
      readFileSync(`/proc/${readFileSync(file, 'utf8').trim()}/environ`, 'utf8')
        .split('\0')
        .map((pair) => [pair.slice(0, pair.indexOf('=')), pair.slice(pair.indexOf('=') + 1)] as const),
    );
    await member.server.kill(2_000);
    await eventually('the partial clone is removed', () => !existsSync(join(member.options.stateDir, 'unfinished')));
    // The same again with an orphan, which no agent cleans up.
    const orphan = spawn('sleep', ['60'], { env, stdio: 'ignore' });
    const bystander = spawn('sleep', ['60'], { stdio: 'ignore' });
    onTestFinished(() => [orphan, bystander].forEach((each) => each.kill('SIGKILL')));
    mkdirSync(member.options.dataDir);
    writeFileSync(file, '');
    writeFileSync(join(member.options.stateDir, 'unfinished'), 'clone\n');
    member.restartAgent();
    await member.done({ kind: 'setAside', work: 'clone' });
    expect([orphan, bystander].map(({ pid }) => title(pid ?? 0))).toEqual(['', 'sleep 60']);
  });

  test('leaves no process and no new hidden file when it fails', async () => {
    const script = 'touch "$1/.copied"; setsid sleep 60 >/dev/null 2>&1 & echo "pid $!"; exit 1';
    const member = await clonedBy('failing', script);
    const dataDir = bench.directory('failing/data');
    writeFileSync(join(dataDir, '.mine'), '');
    const pid = Number(/pid (\d+)/.exec((await member.problem(BY_METHOD)).message)?.[1]);
    expect(pid).toBeGreaterThan(1);
    expect.soft(title(pid)).toBe('');
    expect(readdirSync(dataDir)).toEqual(['.mine']);
  });
});

describe.skipIf(refused !== undefined)(`on separate disks (${refused ?? 'loop devices'})`, () => {
  const diskAt = (name: string): LoopDisk => {
    const image = join(bench.dir, `${disks.length}.img`);
    const disk = new LoopDisk(image, join(bench.dir, name), 'postgres');
    disks.push(disk);
    // By default ext4 flushes some files without an fsync, which no file system guarantees.
    execFileSync('mount', ['-o', 'remount,noauto_da_alloc', disk.path]);
    return disk;
  };
  const afterPowerCut = (disk: LoopDisk, path: string): Promise<Buffer> => {
    const cut = join(bench.dir, 'cut');
    return disk.afterPowerCut(cut, () => readFileSync(join(cut, relative(disk.path, path))));
  };
  const recording = (): Job => ({
    kind: 'recordDivergence',
    from: a.asTarget(undefined),
    cause: 'rewind',
    reason: 'a test',
    hold: false,
    mayBeAcknowledged: true,
  });
  let diverged: PostgresMember;
  let stateDisk: LoopDisk;

  beforeAll(async () => {
    stateDisk = diskAt('diverged/kornak');
    diverged = await bench.standby('diverged', a);
    await diverged.done({ kind: 'cutOff', settings: SETTINGS });
    await diverged.done({ kind: 'promote', term: 2, aboveTimeline: 1, settings: SETTINGS });
    await diverged.sql('CREATE TABLE only_here AS SELECT 1 AS n');
    await diverged.done(STOP);
  });

  test('a completed clone by cp survives a power failure', async () => {
    const disk = diskAt('copied');
    const member = await clonedBy('copied', `cp -a ${cold}/. "$1"`);
    await member.done(BY_METHOD);
    const catalog = 'base/1/1259';
    const kept = await afterPowerCut(disk, join(member.options.dataDir, catalog));
    expect(kept.equals(readFileSync(join(cold, catalog)))).toBe(true);
  });

  test('saved WAL survives a power failure, and partial copies of earlier attempts are removed', async () => {
    const left = join(diverged.options.stateDir, 'divergence/20200101T000000.partial');
    mkdirSync(left, { recursive: true });
    await diverged.done(recording());
    expect.soft(existsSync(left)).toBe(false);
    const [record] = await diverged.server.divergences();
    const segment = record?.kept?.files[0] ?? '';
    const kept = await afterPowerCut(stateDisk, join(record?.kept?.directory ?? '', segment));
    expect(kept.equals(readFileSync(join(diverged.options.dataDir, 'pg_wal', segment)))).toBe(true);
  });

  test('saved configuration files that a full disk truncated are not restored over the next clone', async () => {
    const record = (await diverged.done(recording())).recorded?.id ?? '';
    const [own, source] = [diverged, a].map(({ options }) => join(options.dataDir, 'large.conf'));
    writeFileSync(source ?? '', '#'.repeat(15_000_000));
    cpSync(source ?? '', own ?? '');
    await stateDisk.fill();
    const from = a.asTarget(undefined);
    const { code, message } = await diverged.problem({ kind: 'rewind', from, settings: SETTINGS, record });
    expect(code).toBe(POSTGRES_ERRORS.copyFailed.code);
    expect(message).toContain('No space left');
    stateDisk.unfill();
    execFileSync('chown', ['postgres:', source ?? '']);
    await diverged.done({ kind: 'setAside', work: 'diverged' });
    await diverged.done({ kind: 'clone', from, settings: SETTINGS });
    expect(readFileSync(own ?? '').length).toBe(15_000_000);
  });
});
