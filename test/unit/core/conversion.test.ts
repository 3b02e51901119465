import { describe } from 'vitest';
import type { Observation } from '../../../src/core/model/observation.ts';
import { unknown } from '../../../src/core/model/seen.ts';
import { leaderKey, observation, primary, standby, view } from '../../support/core-builders.ts';
import { ruleTable } from '../../support/rule-cases.ts';

const NOTHING = { value: undefined, revision: 0 };
const BLANK = view({
  initialize: NOTHING,
  term: NOTHING,
  config: { ...NOTHING, raw: undefined },
  sync: { ...view().sync, revision: 0 },
});

function unmanaged(given: Parameters<typeof observation>[0], more: Partial<Observation> = {}): Observation {
  const obs = observation(given);
  return { ...obs, self: { ...obs.self, unmanagedPid: obs.postgres.postmaster?.pid }, ...more };
}

function withoutWatchdog(obs: Observation): Observation {
  const self = { ...obs.self, watchdog: { mode: 'required', safetyMarginS: 5 } } as const;
  return { ...obs, self, watchdog: { kind: 'unusable', why: 'permission denied' } };
}

describe('a server that ran before any agent did', () => {
  const silent = { cluster: unknown('no answer') };
  ruleTable([
    {
      name: 'leads on as the primary that it is',
      obs: unmanaged({ postgres: primary(), cluster: BLANK }),
      rule: 'F06',
      steps: ['takeKey'],
    },
    {
      name: 'is not killed while the store is silent',
      obs: unmanaged({ postgres: primary() }, silent),
      rule: 'F05',
      steps: [],
    },
    {
      name: 'nor when the agent is stopped meanwhile',
      obs: unmanaged({ postgres: primary(), requests: [{ kind: 'shutdown', id: 1 }] }, silent),
      rule: 'F04',
      steps: ['exit'],
    },
    {
      name: 'nor for a scope that is taken',
      obs: unmanaged({ postgres: primary(), cluster: view({ initialize: { value: '1234567890123', revision: 2 } }) }),
      rule: 'F04',
      steps: ['exit'],
    },
    {
      name: 'nor for a watchdog that is required and cannot be used',
      obs: withoutWatchdog(unmanaged({ postgres: primary(), cluster: BLANK })),
      rule: 'F04',
      steps: ['exit'],
    },
    {
      name: 'is not promoted beside its primary',
      obs: unmanaged({ postgres: standby(), cluster: BLANK }),
      rule: 'F04',
      steps: ['exit'],
    },
    {
      name: 'is killed where another leads the same cluster',
      obs: unmanaged({ postgres: primary(), cluster: view({ leader: leaderKey('b') }) }),
      rule: 'F30',
      steps: ['fence'],
    },
    {
      name: 'unlike one of ours whose store was wiped',
      obs: observation({ postgres: primary(), cluster: BLANK }),
      rule: 'F30',
      steps: ['fence'],
    },
  ]);
});
