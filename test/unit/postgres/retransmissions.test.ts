import { expect, test } from 'vitest';
import { retransmissionsIn } from '../../../src/postgres/observe/status/retransmissions.ts';

const TABLE = `  sl  local_address rem_address   st tx_queue rx_queue tr tm->when retrnsmt   uid  timeout inode
   0: 01004D0A:1538 02004D0A:C001 01 00000810:00000000 01:00000140 0000000A   104        0 1
   1: 01004D0A:1538 03004D0A:C002 01 00270000:00000000 04:00000140 00000001   104        3 2
   2: 01004D0A:1F48 03004D0A:C003 01 00000810:00000000 01:00000140 00000003   104        0 3
   3: 01004D0A:1538 02004D0A:C004 01 00000810:00000000 01:00000140 00000003   104        0 4
   4: 01004D0A:1538 09004D0A:C004 01 00000000:00000000 02:00000140 00000000   104        0 5
   0: 000000FD000000000000000001000000:1538 000000FD000000000000000002000000:C005 01 00000810:00000000 01:00000140 00000002 104 0 6`;

test.for([
  ['a connection that loses packets', 0xc001, 10],
  ['a peer that does not read', 0xc002, 0],
  ["another server's connection", 0xc003, 0],
  ['ports that a healthy connection has too', 0xc004, 0],
  ['an IPv6 connection', 0xc005, 2],
  ['a Unix socket', -1, 0],
] as const)('retransmissions of %s', ([, port, count]) => {
  expect(retransmissionsIn(TABLE, 5432, port)).toBe(count);
});
