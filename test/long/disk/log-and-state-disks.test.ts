// Faults of the log and state disks are reported, and cause no failover while PostgreSQL serves clients.
import { chownSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, onTestFailed, test } from 'vitest';
import { CountingWriter } from '../../../lab/writer/counting-writer.ts';
import { prepareCluster, type TestCluster, type TestMember, until } from '../../support/kornak-cluster.ts';
import { LoopDisk, loopDisksRefused } from '../../../lab/faults/loop-disk.ts';

const refused = loopDisksRefused();
if (refused !== undefined) process.stderr.write(`faults of log and state disks are not tried: ${refused}\n`);

describe.skipIf(refused !== undefined)(
  `log and state directories on disks that fail (${refused ?? 'loop devices'})`,
  () => {
    let cluster: TestCluster;
    let writer: CountingWriter;
    const disks = new Map<string, LoopDisk>();

    beforeAll(async () => {
      cluster = await prepareCluster({ dcs: { synchronous_mode: true, kornak: { health_timeout: 2, leader_ttl: 3 } } });
      for (const member of cluster.members) {
        for (const use of ['log', 'state']) {
          const path = join(member.dir, use);
          disks.set(
            `${member.name} ${use}`,
            new LoopDisk(join(cluster.dir, `${member.name}-${use}.img`), path, 'postgres'),
          );
        }
        putOnDisks(member);
      }
      cluster.startAll();
      await cluster.streaming();
      await cluster.synchronous();
      writer = new CountingWriter(cluster);
      await writer.start();
    }, 90_000);

    afterAll(async () => {
      for (const disk of disks.values()) await disk.thaw().catch(() => undefined);
      await writer?.stop();
      await cluster?.stop().catch(() => undefined);
      for (const disk of disks.values()) disk.dispose();
      await cluster?.stop().catch(() => undefined);
    });

    function putOnDisks({ file, dir }: TestMember): void {
      const { uid, gid } = statSync(file);
      const written = JSON.parse(readFileSync(file, 'utf8')) as { postgresql: { parameters: Record<string, unknown> } };
      const { postgresql } = written;
      const logging = { logging_collector: 'on', log_directory: join(dir, 'log') };
      const parameters = { ...postgresql.parameters, ...logging };
      const kornak = { state_dir: join(dir, 'state'), history: { enabled: true } };
      writeFileSync(file, JSON.stringify({ ...written, postgresql: { ...postgresql, parameters }, kornak }));
      chownSync(file, uid, gid);
    }

    const diskOf = (member: TestMember, use: 'log' | 'state'): LoopDisk => {
      const disk = disks.get(`${member.name} ${use}`);
      if (disk === undefined) throw new Error(`no ${use} disk for ${member.name}`);
      return disk;
    };

    const isReported = (member: TestMember, use: 'log' | 'state', state: string): Promise<unknown> =>
      until(`${member.name} reports that its ${use} directory is ${state}`, async () => {
        const { health } = (await member.api('/kornak/explain')).json as {
          health?: { storage?: readonly { use?: string; state?: string }[] };
        };
        return health?.storage?.some((volume) => volume.use === use && volume.state === state) === true;
      });

    /** Checks that the leader keeps accepting writes for longer than `health_timeout`. */
    async function keepsLeading(leader: TestMember): Promise<void> {
      const beganMs = performance.now();
      while (performance.now() - beganMs < 2_500) {
        await writer.acknowledges();
        expect((await leader.api('/primary')).status).toBe(200);
        await until('a moment later', () => performance.now() - beganMs > 500);
      }
    }

    async function nothingLost(): Promise<void> {
      await cluster.streaming();
      await cluster.synchronous();
      await writer.acknowledges();
      const settled = new Set(writer.acknowledged);
      expect((await writer.lost()).filter((number) => settled.has(number))).toEqual([]);
    }

    const reportOnFailure = (): void =>
      onTestFailed(async () => {
        process.stderr.write(`${await cluster.lastWords()}\n`);
      });

    test('the leader keeps running with a frozen state directory', async () => {
      reportOnFailure();
      const leader = await cluster.streaming();
      await diskOf(leader, 'state').freeze();
      await isReported(leader, 'state', 'stalled');
      await keepsLeading(leader);
      await diskOf(leader, 'state').thaw();
      await isReported(leader, 'state', 'ok');
      expect(await cluster.streaming()).toBe(leader);
    }, 60_000);

    test('with a full state directory, the load history stays in memory until there is room', async () => {
      reportOnFailure();
      const leader = await cluster.streaming();
      const load = async () => (await leader.ctl('stats', 'load', '-m', leader.name, '--json')).stdout;
      const slowly = { timeout: 90_000, interval: 3_000 };
      await diskOf(leader, 'state').fill();
      await expect.poll(load, slowly).toContain('only in memory');
      await keepsLeading(leader);
      diskOf(leader, 'state').unfill();
      await expect.poll(load, slowly).not.toContain('only in memory');
      expect(JSON.parse(await load())).toMatchObject({ members: [{ name: leader.name }] });
      await nothingLost();
    }, 240_000);

    test('the leader keeps running with a full log directory', async () => {
      reportOnFailure();
      const leader = await cluster.streaming();
      await diskOf(leader, 'log').fill();
      await isReported(leader, 'log', 'full');
      await keepsLeading(leader);
      diskOf(leader, 'log').unfill();
      await isReported(leader, 'log', 'ok');
      expect(await cluster.streaming()).toBe(leader);
    }, 60_000);

    test('the leader keeps running with a frozen log directory, and is replaced once logging blocks it', async () => {
      reportOnFailure();
      const leader = await cluster.streaming();
      await diskOf(leader, 'log').freeze();
      await isReported(leader, 'log', 'stalled');
      await keepsLeading(leader);
      // Fill the pipe to the logging collector. Every backend that logs then hangs, including new connections.
      await leader.sql("alter system set log_connections = 'on'");
      await leader.sql('select pg_reload_conf()');
      const flood = `do $$ begin for i in 1..100 loop raise log '%', repeat('x', 8000); end loop; end $$`;
      void leader.sql(flood).catch(() => undefined);
      // While existing connections work, the server may only be busy, so the failover takes longer.
      const after = await cluster.primary(60_000, leader);
      expect(after.name).not.toBe(leader.name);
      await writer.acknowledges();
      await diskOf(leader, 'log').thaw();
      await nothingLost();
    }, 120_000);

    test('the leader keeps running with read-only log and state directories', async () => {
      reportOnFailure();
      const leader = await cluster.streaming();
      await diskOf(leader, 'log').makeReadOnly();
      await isReported(leader, 'log', 'readOnly');
      await keepsLeading(leader);
      await diskOf(leader, 'state').makeReadOnly();
      await isReported(leader, 'state', 'readOnly');
      await keepsLeading(leader);
      expect(await cluster.streaming()).toBe(leader);
      await nothingLost();
    }, 60_000);
  },
);
