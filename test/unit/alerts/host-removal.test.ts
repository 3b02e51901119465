import { expect, test } from 'vitest';
import { holderOf } from '../../../src/features/alerts/holds.ts';
import type { ConditionName } from '../../../src/features/health/catalog.ts';
import { holdAt } from '../../../src/setup/apply/alert-holds.ts';
import type { Plan, Step } from '../../../src/setup/plan/step.ts';
import { decode, planFor, running, specOf, withDown } from '../setup/fixtures.ts';

const THREE = specOf([1, 2, 3]);
const REPLACED = specOf([1, 2, 4]);
const REMOVAL = planFor(THREE, running(specOf([1, 2, 3, 4]), THREE));
const REPLACEMENT = planFor(REPLACED, running(THREE, REPLACED));

/** The steps during which the alert is held back. */
function heldDuring({ stages }: Plan, alert: ConditionName, member = '', lastedMs = 0): readonly Step[] {
  const record = { version: 1, id: '1', kind: 'setup', member: 'n1', state: 'running' } as const;
  return stages.flatMap(({ steps }) =>
    steps.filter((step) => {
      const hold = holdAt(step, steps, stages);
      return holderOf(
        { alert, member },
        [{ ...record, started_at: '', requested_by: '', excludes: [], hold }],
        lastedMs,
      );
    }),
  );
}

/** From the stop of the agent to the next step of this kind, or to the end. */
function afterLeaving({ stages }: Plan, isLast?: (step: Step) => boolean): readonly Step[] {
  const all = stages.flatMap(({ steps }) => steps);
  const rest = all.slice(all.findIndex(({ kind }) => kind === 'leaveCluster'));
  const steps = isLast ? rest.slice(0, rest.findIndex(isLast) + 1) : rest;
  expect(steps[0]?.kind).toBe('leaveCluster');
  return steps;
}

test('member_down of a removed node is held until the node is forgotten, for at most 10 minutes', () => {
  expect(heldDuring(REMOVAL, 'member_down', 'n4')).toEqual(
    afterLeaving(REMOVAL, ({ kind }) => kind === 'forgetMember'),
  );
  expect(heldDuring(REMOVAL, 'member_down', 'n4', 600_000)).toEqual([]);
});

test('a node that moves to another machine is held until it is back', () => {
  const spec = decode('cluster: shop\nnodes: {n1: 10.0.0.1, n2: 10.0.0.2, n3: 10.0.0.9}');
  const plan = planFor(spec, running(THREE, spec));
  expect(heldDuring(plan, 'member_down', 'n3')).toEqual(
    afterLeaving(plan, ({ kind, host }) => kind === 'waitMember' && host.name === 'n3'),
  );
});

test('the addresses of a removed host raise nothing while the other hosts still list them', () => {
  const steps = afterLeaving(REPLACEMENT);
  const withoutEtcd = steps.slice(steps.findIndex(({ kind }) => kind === 'leaveEtcd'));
  expect(heldDuring(REPLACEMENT, 'endpoint_failing')).toEqual(expect.arrayContaining([...steps]));
  expect(heldDuring(REPLACEMENT, 'etcd_member_down')).toEqual(expect.arrayContaining(withoutEtcd));
});

test('a lack of standbys is held only while the node is being removed', () => {
  const kinds = heldDuring(REMOVAL, 'no_sync_standby').map(({ kind }) => kind);
  expect(kinds[0]).toBe('leaveCluster');
  expect(kinds).not.toContain('forgetMember');
});

test.each<[ConditionName, string]>([
  ['no_primary', ''],
  ['writes_failing', ''],
  ['commits_blocked', ''],
  ['proxy_failing', ''],
  ['virtual_ip_down', ''],
  ['etcd_unreachable', ''],
  ['member_down', 'n2'],
])('a removal does not hold %s %s', (alert, member) => {
  expect(heldDuring(REMOVAL, alert, member)).toEqual([]);
});

test('the loss of a host is not held because setup then removes it', () => {
  expect(heldDuring(planFor(REPLACED, withDown(running(THREE, REPLACED), 'n3')), 'member_down', 'n3')).toEqual([]);
});
