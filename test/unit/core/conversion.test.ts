import { describe, expect, test } from 'vitest';
import { decide } from '../../../src/core/decide/decide.ts';
import type { Observation } from '../../../src/core/model/observation.ts';
import { unknown } from '../../../src/core/model/seen.ts';
import {
  configKey,
  leaderKey,
  memory,
  observation,
  physicalSlot,
  primary,
  sender,
  standby,
  view,
} from '../../support/core-builders.ts';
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

describe('a server that was running before any agent', () => {
  const silent = { cluster: unknown('no answer') };
  ruleTable([
    {
      name: 'continues as the primary',
      obs: unmanaged({ postgres: primary(), cluster: BLANK }),
      rule: 'F06',
      steps: ['takeKey'],
    },
    {
      name: 'is not killed while etcd is unreachable',
      obs: unmanaged({ postgres: primary() }, silent),
      rule: 'F05',
      steps: [],
    },
    {
      name: 'is not killed when the agent is stopped meanwhile',
      obs: unmanaged({ postgres: primary(), requests: [{ kind: 'shutdown', id: 1 }] }, silent),
      rule: 'F04',
      steps: ['exit'],
    },
    {
      name: 'is not killed if the scope belongs to another cluster',
      obs: unmanaged({ postgres: primary(), cluster: view({ initialize: { value: '1234567890123', revision: 2 } }) }),
      rule: 'F04',
      steps: ['exit'],
    },
    {
      name: 'is not killed if a required watchdog cannot be used',
      obs: withoutWatchdog(unmanaged({ postgres: primary(), cluster: BLANK })),
      rule: 'F04',
      steps: ['exit'],
    },
    {
      name: 'is not promoted while its primary is running',
      obs: unmanaged({ postgres: standby(), cluster: BLANK }),
      rule: 'F04',
      steps: ['exit'],
    },
    {
      name: 'is killed if the same cluster has another leader',
      obs: unmanaged({ postgres: primary(), cluster: view({ leader: leaderKey('b') }) }),
      rule: 'F30',
      steps: ['fence'],
    },
    {
      name: 'is treated differently from a managed server whose etcd data was wiped',
      obs: observation({ postgres: primary(), cluster: BLANK }),
      rule: 'F30',
      steps: ['fence'],
    },
  ]);
});

test.each([
  ['a leader', { leader: leaderKey('b') }],
  ['a system identifier', { initialize: view().initialize }],
  ['an earlier term', { term: view().term }],
  ['/sync', { sync: { ...view().sync, revision: 5 } }],
])('an unmanaged primary is fenced, not made the leader, if etcd has %s', (_, keys) => {
  expect(decide(unmanaged({ postgres: primary(), cluster: { ...BLANK, ...keys } }), memory()).rule).toBe('F30');
});

describe('the slots of a server that is taken over', () => {
  const slots = [
    physicalSlot('b'),
    physicalSlot('idle'),
    physicalSlot('busy', { active: true }),
    physicalSlot('listed'),
  ];
  const ignoring = (...names: readonly string[]): Observation => {
    const config = configKey({ ignore_slots: names.map((name) => ({ name })) });
    return unmanaged({ postgres: standby({ slots }), cluster: view({ leader: leaderKey('b'), config }) });
  };

  test('are added to ignore_slots, except those of members', () => {
    expect(decide(ignoring('listed'), memory()).plan.steps).toMatchObject([
      { kind: 'writeConfig', value: { ignore_slots: [{ name: 'listed' }, { name: 'idle' }, { name: 'busy' }] } },
    ]);
  });

  test('do not include those of Patroni members whose keys have expired', () => {
    const streaming = [...slots, physicalSlot('pg_3', { active: true })];
    const postgres = standby({ slots: streaming, senders: [sender('pg-3'), sender('barman')] });
    const obs = { ...ignoring(), postgres };
    expect(decide({ ...obs, self: { ...obs.self, isFromPatroni: true } }, memory()).plan.steps).toMatchObject([
      { kind: 'writeConfig', value: { ignore_slots: [{ name: 'busy' }] } },
    ]);
  });

  test("include an idle logical slot, also on Patroni's server, unless it is carried", () => {
    const postgres = standby({
      slots: [physicalSlot('busy', { active: true }), physicalSlot('feed', { kind: 'logical' })],
    });
    const steps = (carry_logical_slots: boolean) => {
      const obs = unmanaged({
        postgres,
        cluster: view({ leader: leaderKey('b'), config: configKey({ kornak: { carry_logical_slots } }) }),
      });
      return decide({ ...obs, self: { ...obs.self, isFromPatroni: true } }, memory()).plan.steps;
    };
    expect(steps(false)).toMatchObject([{ value: { ignore_slots: [{ name: 'busy' }, { name: 'feed' }] } }]);
    expect(steps(true)).toMatchObject([{ value: { ignore_slots: [{ name: 'busy' }] } }]);
  });

  test('are reported, and are not added again after an operator has removed them', () => {
    const reported = decide(ignoring('listed', 'idle', 'busy'), memory());
    expect(reported.problem?.code).toBe('KN8404');
    expect(decide(ignoring(), reported.memory).rule).not.toBe('G40');
  });
});
