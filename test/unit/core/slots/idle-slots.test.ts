import { expect, test } from 'vitest';
import { slotStalls, slotsToGiveUp } from '../../../../src/core/slots/idle-slots.ts';
import type { SlotStalls } from '../../../../src/core/model/memory/slots.ts';
import { at, physicalSlot } from '../../../support/core-builders.ts';

const GB = 2 ** 30;

test('a stall lasts until the consumer confirms anything, and needs WAL to read', () => {
  const stalls = (before: SlotStalls | undefined, confirmed: number, nowMs: number) => {
    const slots = [physicalSlot('feed', { kind: 'logical', confirmedFlushLsn: at(confirmed) })];
    return slotStalls(before, { slots, flushLsn: at(1000) }, nowMs);
  };
  const first = stalls(undefined, 900, 5);
  expect([900, 901, 1000].map((lsn) => stalls(first, lsn, 99)?.get('feed')?.sinceMs)).toEqual([5, 99, undefined]);
});

test('a full disk costs only the idle slots that retain the most WAL', () => {
  const idle = [physicalSlot('old', { restartLsn: at(80 * GB) }), physicalSlot('recent', { restartLsn: at(95 * GB) })];
  const slots = [...idle, physicalSlot('invalid', { isLost: true })];
  expect([...slotsToGiveUp(idle, { slots, flushLsn: at(100 * GB) }, GB)]).toEqual([['old', 'disk']]);
});
