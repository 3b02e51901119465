import type { Observation } from '../../src/core/model/observation.ts';
import { withOnlyMishap } from '../fault/mishaps.ts';
import type { Mishap } from '../options.ts';
import { withoutReports } from './altered-observation.ts';
import type { Decide, Mutant } from './mutant.ts';

function mutant(
  name: string,
  without: string,
  mishap: Mishap,
  alter: (...given: Parameters<Decide>) => Parameters<Decide>,
): Mutant {
  return {
    name,
    without,
    options: (options) => withOnlyMishap(options, mishap),
    decide: (decide) => (seen, memory) => decide(...alter(seen, memory)),
  };
}

function withoutSwitch(seen: Observation): Observation {
  const { data } = seen.postgres;
  if (data.kind !== 'cluster') return seen;
  return {
    ...seen,
    postgres: { ...seen.postgres, data: { ...data, control: { ...data.control, switchLsn: undefined } } },
  };
}

function withPlainFailure(seen: Observation): Observation {
  const { ended } = seen;
  return ended?.outcome.kind === 'failed'
    ? { ...seen, ended: { ...ended, outcome: { kind: 'failed', why: ended.outcome.why } } }
    : seen;
}

function withUnreachedSource(seen: Observation): Observation {
  const { ended } = seen;
  return ended?.job.kind === 'rewind' && ended.outcome.kind === 'failed'
    ? { ...seen, ended: { ...ended, outcome: { kind: 'failed', why: ended.outcome.why, wasUnreached: true } } }
    : seen;
}

export const MISHAP_MUTANTS: readonly Mutant[] = [
  mutant(
    'switch-counts-as-lag',
    "the position before a shutdown's WAL switch",
    'signalled-shutdown',
    (seen, memory) => [withoutSwitch(seen), memory],
  ),
  mutant(
    'preparation-counts-as-rewind',
    'the retry of a rewind that has not started',
    'blocked-rewind',
    (seen, memory) => [withPlainFailure(seen), memory],
  ),
  mutant(
    'blocked-rewind-retried-forever',
    'the clone after a rewind that keeps failing to start',
    'blocked-rewind',
    (seen, memory) => [seen, { ...memory, unstartedRewinds: 0 }],
  ),
  mutant(
    'rewind-without-checksums-retried',
    'the clone of a member that lacks the checksums of its leader',
    'checksums-differ',
    (seen, memory) => [withUnreachedSource(seen), memory],
  ),
  mutant(
    'ahead-standby-repaired',
    'the hold on a standby that is ahead of its primary',
    'unchecked-recovery',
    (seen, memory) => [{ ...seen, postgres: { ...seen.postgres, isAheadOfPrimary: false } }, memory],
  ),
  {
    name: 'standby-founds-cluster',
    without: 'the wait of a standby that finds no cluster in etcd while its upstream runs',
    options: (options) => withOnlyMishap(options, 'wrong-namespace'),
    ignoresUpstream: true,
  },
  mutant(
    'missing-watchdog-unreported',
    "a standby's report that its required watchdog is missing",
    'standby-lacks-watchdog',
    (seen, memory) => [withoutReports(seen, 'concerns'), memory],
  ),
  mutant('running-server-fenced', 'the takeover of a running primary', 'running-servers', (seen, memory) => [
    { ...seen, self: { ...seen.self, unmanagedPid: undefined } },
    memory,
  ]),
  mutant(
    'bootstrap-server-fenced',
    'the first lock for the server that ran post_bootstrap',
    'post-bootstrap',
    (seen, memory) => [seen, { ...memory, bootstrapServer: undefined }],
  ),
];
