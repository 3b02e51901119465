// Creating a cluster or filling a directory must not replace one that exists.
import { describe, expect, test } from 'vitest';
import { decide } from '../../../src/core/decide/decide.ts';
import type { ClusterView } from '../../../src/core/model/cluster.ts';
import type { DataDirectory } from '../../../src/core/model/local-postgres.ts';
import type { Memory } from '../../../src/core/model/memory.ts';
import type { Observation } from '../../../src/core/model/observation.ts';
import { configKey, down, leaderKey, member, memory, observation, view } from '../../support/core-builders.ts';

interface Given {
  readonly keys?: Partial<ClusterView>;
  readonly data?: DataDirectory;
  readonly self?: Partial<Observation['self']>;
  readonly requests?: Observation['requests'];
  readonly mem?: Partial<Memory>;
}

const FOREIGN = { kind: 'foreign', what: 'notes.txt' } as const;
const UNREADABLE = { kind: 'unreadable', why: 'I/O error' } as const;
const EXISTING = { initialize: view().initialize };
const claimedBy = (bootstrapper: string) => ({ initialize: { value: '', revision: 3 }, bootstrapper });

/** By default the directory is empty, and the cluster does not exist. */
function steps({ keys, data = { kind: 'empty' }, self, requests = [], mem }: Given) {
  const cluster = view({ initialize: { value: undefined, revision: 0 }, ...keys });
  const obs = observation({
    cluster,
    postgres: { ...down(), data },
    self: { ...observation().self, ...self },
    requests,
  });
  return decide(obs, memory(mem)).plan.steps;
}

describe('a new cluster', () => {
  const requests = [{ kind: 'bootstrap', id: 1 }] as const;

  test.each([{ mayBootstrap: false }, { tags: { nofailover: true } }])('is created only on request with %j', (self) => {
    expect(steps({ self })).toEqual([]);
    expect(steps({ self, requests })).toEqual([{ kind: 'raceInitialize' }]);
  });

  test.each<[string, Given]>([
    ['there is a leader', { keys: { leader: leaderKey('b') } }],
    ['the cluster exists', { keys: EXISTING }],
    ['another member is creating it', { keys: claimedBy('b') }],
    ['the directory has other files', { data: FOREIGN }],
    ['the directory is unreadable', { data: UNREADABLE }],
  ])('is not created, even on request, if %s', (_, given) => {
    expect(steps(given)).toEqual([]);
    expect(steps({ ...given, requests })).toMatchObject([{ kind: 'answer', ok: false }]);
  });

  test("keeps its name although this member's own attempt failed", () => {
    for (const keys of [claimedBy('b'), EXISTING]) expect(steps({ keys, mem: { bootstrapFailed: true } })).toEqual([]);
  });

  test('skips the election only while its data is cleanly shut down', () => {
    const keys = claimedBy('a');
    expect(steps({ keys, data: down({ state: 'shut down' }).data })).toMatchObject([{ kind: 'takeKey' }]);
    expect(steps({ keys, data: down().data })).toMatchObject([{ kind: 'setInitialize' }]);
  });
});

test('without a leader, a backup is restored only into an empty directory', () => {
  const given = { keys: EXISTING, self: { restoresAlone: true } };
  const clone = [{ job: { kind: 'clone' } }];
  expect(steps(given)).toMatchObject(clone);
  for (const data of [FOREIGN, UNREADABLE, down().data]) expect(steps({ ...given, data })).not.toMatchObject(clone);
});

test('remove_data_directory_on_rewind_failure does not delete an unfinished bootstrap', () => {
  const keys = { config: configKey({ postgresql: { remove_data_directory_on_rewind_failure: true } }) };
  const [step] = steps({ keys, data: { kind: 'unfinished', work: 'bootstrap' } });
  expect(step).toMatchObject({ job: { kind: 'setAside', work: 'bootstrap' } });
  expect(step).not.toHaveProperty('job.remove');
});

describe('a standby cluster whose members report no data', () => {
  const config = configKey({ standby_cluster: { host: 'remote' } });
  const keys = { ...EXISTING, config, members: [member('a', { role: 'uninitialized' })] };

  test('is created again', () => {
    expect(steps({ keys })).toEqual([{ kind: 'raceInitialize', replaces: 3 }]);
  });

  test.each<[string, Given]>([
    ['it has a leader', { keys: { ...keys, leader: leaderKey('b') } }],
    ['another member is copying it', { keys: { ...keys, ...claimedBy('b') } }],
    ['the local data is only unreadable', { keys, data: UNREADABLE }],
    ['this member may not lead', { keys, self: { tags: { nofailover: true } } }],
  ])('is left alone if %s', (_, given) => {
    expect(steps(given)).toEqual([]);
  });
});
