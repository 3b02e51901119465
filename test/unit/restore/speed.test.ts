import { expect, test } from 'vitest';
import { progressText } from '../../../src/core/operations/record.ts';
import { progressMeter } from '../../../src/features/restore/copy/progress-meter.ts';
import { minProcessesOn, sizedSettings } from '../../../src/features/restore/copy/resources.ts';

const GB = 2 ** 30;
const IDLE = { isIdle: true, cores: 16, memoryBytes: 128 * GB, availableBytes: 120 * GB };
const LARGE = { bytes: 2_000 * GB, walFreeBytes: 500 * GB };

test('a restore takes an idle machine, and stays modest beside a server', () => {
  expect(sizedSettings(IDLE, LARGE)).toMatchObject({ shared_buffers: '32768MB', max_wal_size: '16384MB' });
  expect(minProcessesOn(IDLE)).toBe(16);
  expect(sizedSettings({ ...IDLE, isIdle: false }, LARGE)).toEqual({ shared_buffers: '1024MB' });
  expect(minProcessesOn({ ...IDLE, isIdle: false })).toBeUndefined();
});

test('it takes no memory or disk space that is in use or not needed', () => {
  expect(sizedSettings({ ...IDLE, availableBytes: 2 * GB }, LARGE)).toMatchObject({ shared_buffers: '1024MB' });
  expect(sizedSettings(IDLE, { bytes: 1, walFreeBytes: GB })).toMatchObject({
    shared_buffers: '128MB',
    max_wal_size: '256MB',
  });
});

test('the speed of a resumed replay leaves out what was replayed before', () => {
  let nowMs = 0;
  const meter = progressMeter({ bootMs: () => nowMs }, 'replaying WAL', 100 * GB);
  expect(progressText(meter(0.5))).toBe('replaying WAL: 50 GB of 100 GB');
  nowMs = 100_000;
  expect(progressText(meter(0.75))).toBe('replaying WAL: 75 GB of 100 GB, 256 MB/s, about 1 min 40 s left');
});
