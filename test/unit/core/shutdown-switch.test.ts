import { expect, test } from 'vitest';
import { bytesBehind, holdsEverything } from '../../../src/core/election/remembered.ts';
import { decodeLast, encodeLast } from '../../../src/core/layout/own-keys.ts';
import { at, view } from '../../support/core-builders.ts';

const SWITCH = 0x3000100;
const CHECKPOINT = 0x4000028;
const { term, status } = view();
const stored = encodeLast({
  name: 'b',
  term: term.revision,
  timeline: 1,
  lsn: at(SWITCH),
  checkpoint: at(CHECKPOINT),
  final: true,
});
const cluster = view({
  last: { value: decodeLast(stored).value, revision: 90 },
  status: { ...status, optime: at(SWITCH) },
});

test.each([
  { lacks: 'a record before the switch', lsn: SWITCH - 8, behind: CHECKPOINT - SWITCH + 8, hasAll: false },
  { lacks: 'only the switch and the checkpoint', lsn: SWITCH, behind: 0, hasAll: false },
  { lacks: 'nothing', lsn: CHECKPOINT + 120, behind: 0, hasAll: true },
])('after a shutdown, a replica that lacks $lacks is $behind bytes behind', ({ lsn, behind, hasAll }) => {
  const position = { timeline: 1, lsn: at(lsn) };
  expect([Number(bytesBehind(cluster, position)), holdsEverything(cluster, position)]).toEqual([behind, hasAll]);
});
