// An etcd member with a stalled disk still responds, but sees no new writes.
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { EtcdStore } from '../../../src/store/etcd-store.ts';
import { startEtcd } from '../../../src/local/etcd/etcd-cluster.ts';
import { LoopDisk, loopDisksRefused } from '../../../lab/faults/loop-disk.ts';
import { eventually, realClock } from '../../support/real-clock.ts';

const budget = { budgetMs: 3_000 };
const put = (value: string) => ({ compares: [], success: [{ kind: 'put', key: '/k/leader', value }] }) as const;

test.skipIf(loopDisksRefused() !== undefined)(
  'a watch on an etcd member with a stalled disk ends, and the next read shows the missed change',
  async () => {
    const dir = mkdtempSync(join(tmpdir(), 'kornak-etcd-disk-'));
    const disk = new LoopDisk(join(dir, 'image'), join(dir, 'disk'), 'root');
    const etcd = await startEtcd({ size: 3, firstDataDir: join(disk.path, 'data') });
    const watcher = new EtcdStore({ endpoints: etcd.endpoints, clock: realClock, probeEveryMs: 500 });
    const writer = new EtcdStore({ endpoints: etcd.endpoints.slice(1), clock: realClock });
    onTestFinished(async () => {
      for (const store of [watcher, writer]) store.close();
      disk.dispose();
      await etcd.stop();
      rmSync(dir, { recursive: true, force: true });
    });
    const seen: string[] = [];
    watcher.watch('/k/', 1, { onEvents: () => void seen.push('change'), onEnd: (reason) => void seen.push(reason) });
    await writer.txn(put('a'), budget);
    await eventually('the watch works', () => seen.includes('change'));
    await disk.freeze();
    await eventually('the others go on', async () => (await writer.txn(put('b'), budget)).kind === 'done');
    await eventually('the watch ends', () => seen.includes('silent'));
    expect(await watcher.range('/k/', budget)).toMatchObject({ kind: 'ok', keyValues: [{ value: 'b' }] });
  },
);
