import { expect, test } from 'vitest';
import { chainOf } from '../../long/chaos/evidence.ts';
import { slowestLinks } from '../../long/chaos/slowest-links.ts';

test('the three longest gaps are reported in order, starting from the end of the faults', () => {
  const chain = [
    '  2026-11-26 08:00:02,000 a INFO: etcd is reachable',
    '  2026-11-26 08:00:02,100 a INFO: voted',
    '  2026-11-26 08:00:03,100 b WARNING: running pg_rewind',
    '  2026-11-26 08:00:09,600 b INFO: rewound',
    '  2026-11-26 08:00:09,900 b INFO: follows a',
  ];
  expect(slowestLinks(chain, '2026-11-26 08:00:00,000')).toEqual([
    '2.0 s until a: etcd is reachable',
    '1.0 s until b: running pg_rewind',
    '6.5 s until b: rewound',
  ]);
});

test('lines logged while a clock was ahead appear in no later chain', async () => {
  const log = ['2020-01-01 00:00:01,000 INFO: follows', '2999-01-01 00:00:00,000 INFO: leads'].join('\n');
  const chain = await chainOf([{ name: 'a', log: () => Promise.resolve(log) }], '2020-01-01 00:00:00,000');
  expect(chain).toEqual(['  2020-01-01 00:00:01,000 a INFO: follows']);
});
