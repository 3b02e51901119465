import { expect, test } from 'vitest';
import { verdictOf } from '../../../src/features/health/verdict.ts';
import { diagnose } from '../../../src/features/monitor/doctor/diagnose.ts';
import { NO_HISTORY } from '../../support/alert-builders.ts';
import { CAUSES, DEAD_MACHINE, snapshotAfter } from '../../support/health-cases.ts';

const run = { id: '1', kind: 'disaster recovery', member: 'a surviving host', phase: 'stopping' } as const;
const restore = { value: { run, restored: undefined }, revision: 99 };
const returned = snapshotAfter({ c: DEAD_MACHINE, view: { leader: undefined, restore }, more: { isFromSetup: true } });
const history = { ...NO_HISTORY, observer: 'c' };

test('doctor on a returned machine names --returned, and has no advice about the survivor', () => {
  const commands = ['kornakctl setup recover cluster.yml --returned a,b', 'kornakctl setup apply cluster.yml'];
  expect(diagnose(returned).findings).toMatchObject([{ id: 'no-primary', commands }]);
});

test('doctor on a survivor does not advise starting a fenced member', () => {
  const { findings } = diagnose(snapshotAfter({ a: { inspection: { fenced_hosts: ['c'] } }, c: DEAD_MACHINE }));
  expect(findings[0]?.commands[0]).toBe('kornakctl setup recover cluster.yml --returned c');
});

test.each([
  ['with the old etcd', returned],
  ['and loses that etcd again', { ...snapshotAfter(CAUSES.member_isolated), view: undefined, lastView: returned.view }],
])("a machine that returns %s resolves its own page, and none of the survivors'", (_, snapshot) => {
  const { findings, covers } = verdictOf({ ...snapshot, history });
  expect(findings).toEqual([]);
  expect(covers({ alert: 'no_primary', member: '' })).toBe(true);
  expect(covers({ alert: 'member_isolated', member: 'c' })).toBe(true);
  expect(covers({ alert: 'no_sync_standby', member: '' })).toBe(false);
});

test('doctor names --returned on a machine that has booted alone, where all of etcd times out', () => {
  const late = { endpoint: { state: 'unreachable', is_late: true, error: 'did not answer' } } as const;
  const more = { view: undefined, members: [], mayLackMembers: true, etcdError: 'timeout', hasSetupEtcd: true };
  const { findings } = diagnose(snapshotAfter({ a: late, b: late, c: late, more }));
  expect(findings.find(({ id }) => id === 'etcd-slow')?.fix).toContain('--returned');
});
