import { mkdtemp, rm, stat } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { beforeEach, expect, test } from 'vitest';
import { fillReserve, registerReserve, withReserve } from '../../../src/system/disk-reserve.ts';

let dir: string;
const leftKiB = async (): Promise<number> => (await stat(join(dir, 'reserve'))).size / 1024;

function failing(code: string, times = Infinity): () => Promise<void> {
  let tries = 0;
  return () => (tries++ < times ? Promise.reject(Object.assign(new Error(code), { code })) : Promise.resolve());
}

beforeEach(async () => {
  dir = await mkdtemp(join(tmpdir(), 'kornak-reserve-'));
  await fillReserve(join(dir, 'reserve'), undefined);
  const unregister = registerReserve(join(dir, 'reserve'));
  return async () => {
    unregister();
    await rm(dir, { recursive: true });
  };
});

test('a write takes only as much of the reserve as it needs, and the reserve can be filled again', async () => {
  await withReserve(dir, failing('ENOSPC', 2));
  expect(await leftKiB()).toBe(3_072);
  await fillReserve(join(dir, 'reserve'), undefined);
  expect(await leftKiB()).toBe(4_096);
});

test('the write fails when the reserve is used up', async () => {
  await expect(withReserve(dir, failing('ENOSPC'))).rejects.toThrow('ENOSPC');
  expect(await leftKiB()).toBe(0);
});

test('other errors and other disks leave it alone', async () => {
  await expect(withReserve(dir, failing('EIO'))).rejects.toThrow('EIO');
  await expect(withReserve('/proc', failing('ENOSPC'))).rejects.toThrow('ENOSPC');
  expect(await leftKiB()).toBe(4_096);
});
