import { expect, test } from 'vitest';
import { LSN_ZERO, lsnFromText, type Lsn } from '../../../src/core/model/lsn.ts';
import {
  beginOf,
  historyFileName,
  historyFromText,
  PLACEHOLDER,
} from '../../../src/postgres/access/formats/history-file.ts';
import { forkOf } from '../../../src/postgres/jobs/rewind/record-divergence.ts';
import { segmentName } from '../../../src/postgres/access/formats/wal-segments.ts';

const at = (text: string): Lsn => lsnFromText(text) ?? LSN_ZERO;
const rows = (...ends: readonly (readonly [number, string])[]) =>
  ends.map(([timeline, end]) => ({ timeline, lsn: at(end), reason: '' }));

test('a history file is parsed', () => {
  const text = '1\t0/3000060\tno recovery target specified\n\n# remark\n2\t0/5000000\tbefore 2026-11-24\n';
  expect(historyFromText(text)).toEqual([
    { timeline: 1, lsn: at('0/3000060'), reason: 'no recovery target specified' },
    { timeline: 2, lsn: at('0/5000000'), reason: 'before 2026-11-24' },
  ]);
  expect(beginOf(historyFromText(text))).toBe(at('0/5000000'));
  expect(historyFromText(PLACEHOLDER)).toEqual([]);
});

test('history files and segments get PostgreSQL’s names', () => {
  expect(historyFileName(26)).toBe('0000001A.history');
  expect(segmentName(2, at('1/FF000028'), 16n * 1024n * 1024n)).toBe('0000000200000001000000FF');
  expect(segmentName(2, at('1/40000000'), 1024n * 1024n * 1024n)).toBe('000000020000000100000001');
});

test.each([
  [
    'only the upstream switched timelines',
    rows([1, '0/9']),
    { timeline: 2, history: rows([1, '0/5']) },
    { timeline: 1, lsn: at('0/5') },
  ],
  [
    'both switched timelines',
    rows([1, '0/5'], [2, '0/9']),
    { timeline: 3, history: rows([1, '0/6']) },
    { timeline: 1, lsn: at('0/5') },
  ],
  [
    'the upstream switched again later',
    rows([1, '0/5'], [2, '0/9']),
    { timeline: 3, history: rows([1, '0/5'], [2, '0/7']) },
    { timeline: 2, lsn: at('0/7') },
  ],
  ['nothing in common', rows([2, '0/5']), { timeline: 1, history: [] }, undefined],
  ['the upstream has not switched', rows([1, '0/9']), { timeline: 1, history: [] }, { timeline: 1, lsn: at('0/9') }],
])('the fork of two histories: %s', (_, one, other, fork) => expect(forkOf(one, other)).toEqual(fork));
