import { resolve } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { DiskHelper } from '../../../src/postgres/disk/disk-helper.ts';

const diskProgram = resolve(import.meta.dirname, '../../../dist/postgres/disk/main.js');

test('a disk helper that is slow to start is not killed as unresponsive', async () => {
  let nowMs = 0;
  const helper = new DiskHelper(diskProgram, { bootMs: () => nowMs });
  onTestFinished(() => helper.close());
  nowMs = 10_000;
  expect(await helper.look(import.meta.dirname, import.meta.dirname)).toBeDefined();
});
