// A rewind that fails before pg_rewind starts, as it does with a directory of root in the data directory.
import { describe, expect, test } from 'vitest';
import { decide } from '../../../src/core/decide/decide.ts';
import { LIMITS } from '../../../src/core/decide/context/limits.ts';
import type { Job, JobOutcome } from '../../../src/core/model/job.ts';
import type { Observation } from '../../../src/core/model/observation.ts';
import { POSTGRES_ERRORS } from '../../../src/errors/postgres.ts';
import {
  at,
  configKey,
  down,
  jobOf,
  leaderKey,
  member,
  memory,
  NOW_MS,
  observation,
  view,
} from '../../support/core-builders.ts';

const RECORDED = { id: '7', verdict: 'diverged', isHeld: false, leader: 'b', atMs: NOW_MS } as const;
const OUTCOMES: Partial<Record<Job['kind'], JobOutcome>> = {
  rewind: { kind: 'failed', why: 'not writable', wasUnprepared: true },
  recordDivergence: { kind: 'done', facts: { recorded: RECORDED } },
};
const THREE_TRIES = ['recordDivergence', 'rewind', 'recordDivergence', 'rewind', 'recordDivergence', 'rewind'];

/** This member was shut down as a primary, beyond the position at which b was promoted. */
function observed(settings = {}): Observation {
  return observation({
    postgres: down({ state: 'shut down', checkpointLsn: at(1000), checkpointEndLsn: at(1050) }, true),
    self: { ...observation().self, overrides: {} },
    cluster: view({
      config: configKey({ postgresql: { use_pg_rewind: true, ...settings } }),
      leader: leaderKey('b'),
      members: [member('a'), member('b', { role: 'primary', timeline: 2 })],
      history: { value: [{ timeline: 1, lsn: at(900), reason: '' }], revision: 11 },
    }),
  });
}

/** The first twelve jobs, or those up to the first that has no outcome here. The delays between them are skipped. */
function jobs(outcomes = OUTCOMES, settings = {}, wasCancelled = false): readonly Job[] {
  const obs = observed(settings);
  const started: Job[] = [];
  let last = decide(obs, memory({ role: 'replica' }));
  for (let job = jobOf(last); job !== undefined && started.push(job) < 12; job = jobOf(last)) {
    const outcome = outcomes[job.kind];
    if (outcome === undefined) break;
    const ended = { job, outcome, startedMs: NOW_MS - 100, endedMs: NOW_MS, wasCancelled };
    last = decide({ ...obs, ended }, last.memory);
    if (jobOf(last) === undefined) last = decide(obs, { ...last.memory, holdOffMs: 0 });
  }
  return started;
}

const kinds = (...given: Parameters<typeof jobs>) => jobs(...given).map(({ kind }) => kind);

describe('diverged data whose rewind cannot start', () => {
  test('is recorded and moved aside after three attempts', () => {
    expect(kinds()).toEqual([...THREE_TRIES, 'recordDivergence', 'setAside']);
    expect(jobs().at(-1)).toEqual({ kind: 'setAside', work: 'diverged', record: '7' });
  });

  test('is deleted only for lack of room, even where a failed rewind would delete it', () => {
    const last = jobs(OUTCOMES, { remove_data_directory_on_rewind_failure: true }).at(-1);
    expect(last).toEqual({ kind: 'setAside', work: 'diverged', record: '7', removeIfFull: true });
  });

  test('stays, and is tried again, if the settings keep it', () => {
    expect(kinds(OUTCOMES, { remove_data_directory_on_rewind_failure: false })).toEqual([
      ...THREE_TRIES,
      ...THREE_TRIES,
    ]);
  });

  test('stays while its record is held', () => {
    const mem = { recorded: { ...RECORDED, isHeld: true }, unstartedRewinds: LIMITS.unstartedRewinds };
    expect(decide(observed(), memory(mem))).toMatchObject({ rule: 'D57', plan: { steps: [] } });
  });

  test('is tried again whenever it could not be moved aside', () => {
    const refused = kinds({ ...OUTCOMES, setAside: { kind: 'failed', why: 'too many copies' } });
    expect(refused.slice(7, 11)).toEqual(['setAside', 'rewind', 'recordDivergence', 'setAside']);
  });

  test('stays if the attempts were cancelled', () => {
    expect(kinds(OUTCOMES, {}, true)).not.toContain('setAside');
  });
});

describe('diverged data that lacks the checksums of its leader', () => {
  const problem = POSTGRES_ERRORS.checksumsDiffer({ member: 'b' });
  const outcomes = {
    ...OUTCOMES,
    rewind: { kind: 'failed', why: problem.message, problem, wasUnprepared: true },
  } as const;

  test('is moved aside at once', () => {
    expect(kinds(outcomes)).toEqual(['recordDivergence', 'rewind', 'setAside']);
    expect(jobs(outcomes).at(-1)).toEqual({ kind: 'setAside', work: 'diverged', record: '7' });
  });

  test('stays in place if the settings keep data that cannot be rewound', () => {
    expect(kinds(outcomes, { remove_data_directory_on_diverged_timelines: false })).toEqual([
      'recordDivergence',
      'rewind',
    ]);
  });
});
