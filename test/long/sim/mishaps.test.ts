// Check A11, and the rules that only these situations reach.
import { expect, test } from 'vitest';
import { withOnlyMishap } from '../../../sim/fault/mishaps.ts';
import { type Mishap, MISHAPS, type Options } from '../../../sim/options.ts';
import { simulate } from '../../../sim/run.ts';

const REACHED: Readonly<Record<Mishap, readonly string[]>> = {
  'signalled-shutdown': ['X30'],
  'blocked-rewind': ['D60'],
  'checksums-differ': ['D60'],
  'old-snapshot': ['V25'],
  'unreadable-backlog': ['V22'],
  'unchecked-recovery': ['K10'],
  'running-servers': ['F04', 'F05', 'F06'],
  'post-bootstrap': ['F07'],
  'wrong-namespace': [],
  'standby-lacks-watchdog': [],
};

test.for(MISHAPS)('the cluster survives: %s', async (mishap) => {
  const mutant = { name: mishap, without: 'nothing', options: (chosen: Options) => withOnlyMishap(chosen, mishap) };
  for (const seed of [1, 2, 3]) {
    const { violation, disturbances, rules, undecided } = await simulate({ seed, mutant, isControl: true });
    const missed = REACHED[mishap].filter((id) => !rules.has(id));
    expect([seed, violation, disturbances, ...missed, ...undecided]).toEqual([seed, undefined, 1]);
  }
});
