import { expect, test } from 'vitest';
import type { Finding } from '../../../src/features/alerts/conditions/finding.ts';
import { type Probe, probeMember } from '../../../src/features/alerts/probe.ts';
import { checkLine, checkResult, type MemberAnswer } from '../../../src/features/alerts/cli/check-result.ts';
import type { Located } from '../../../src/features/alerts/cli/find-members.ts';
import { healthyView, ledger, probe } from '../../support/alert-builders.ts';

const WITH_ETCD: Located = { view: healthyView(), members: [] };
const WITHOUT_ETCD: Located = { view: undefined, members: [], etcdError: 'etcd is unreachable' };

function answer(name: string, more: Partial<Probe> = {}, findings: readonly Finding[] = []): MemberAnswer {
  const report = {
    version: 1,
    member: name,
    seesPrimary: true,
    findings,
    channels: [],
    replicaLagBytes: 1,
    ledger: ledger(),
  } as const;
  return { probe: probe(name, more), report };
}

const primary = (findings: readonly Finding[] = []): MemberAnswer =>
  answer('a', { isPrimary: true, isStreaming: false }, findings);
const dead = (name: string): MemberAnswer => ({
  probe: probe(name, { isReachable: false, isStreaming: false, detail: 'refused' }),
  report: { why: 'refused' },
});
const finding = (alert: Finding['alert'], member = ''): Finding => ({ alert, member, summary: 'x|y\nz' });

test.each<[string, Located, MemberAnswer[], string]>([
  [
    'a healthy cluster',
    WITH_ETCD,
    [primary(), answer('b')],
    'OK - main: the primary is a, 2 members up | primaries=1 members=2 streaming=1 lag_bytes=0',
  ],
  ['a past failover', WITH_ETCD, [primary([finding('failover')])], 'OK'],
  ['a Patroni member', WITH_ETCD, [primary(), { probe: probe('b'), report: { why: '', isUnsupported: true } }], 'OK'],
  [
    'a dead replica',
    WITH_ETCD,
    [primary(), dead('b')],
    'WARNING - main: member down (b): its agent does not answer: refused |',
  ],
  [
    'text with a line break and a bar',
    WITH_ETCD,
    [primary([finding('disk_filling', 'a')])],
    'WARNING - main: disk filling (a): x/y\\nz |',
  ],
  ['a dead primary that still holds the lock', WITH_ETCD, [dead('a'), answer('b')], 'CRITICAL - main: no primary: '],
  [
    'two primaries',
    WITH_ETCD,
    [primary(), answer('b', { isPrimary: true })],
    'CRITICAL - main: more than one primary: a and b run as primaries |',
  ],
  [
    'etcd down for the members too',
    WITHOUT_ETCD,
    [primary([finding('etcd_unreachable')])],
    'CRITICAL - main: etcd unreachable: ',
  ],
  ['etcd down only for the command', WITHOUT_ETCD, [primary()], 'UNKNOWN - main: etcd is unreachable |'],
  [
    'a slow primary',
    WITH_ETCD,
    [
      {
        probe: { ...dead('a').probe, isLate: true, detail: 'did not answer in 3 s' },
        report: { why: 'did not answer in 3 s' },
      },
      answer('b'),
    ],
    'WARNING - main: member down (a): its agent did not answer in 3 s, and may only be slow |',
  ],
  ['nothing reachable', WITHOUT_ETCD, [], 'UNKNOWN - main: etcd is unreachable, and no member answered'],
  [
    'wrong credentials',
    WITH_ETCD,
    [{ ...primary(), report: { why: 'HTTP 401' } }],
    'UNKNOWN - main: cannot check a: HTTP 401 |',
  ],
])('%s', (_, located, answers, start) => {
  expect(checkLine(checkResult('main', located, answers)).slice(0, start.length)).toBe(start);
});

test.each([
  ['primary', 'running', 'CRITICAL'],
  ['master', 'running', 'CRITICAL'],
  ['primary', 'stopped', 'OK'],
  ['replica', 'running', 'OK'],
])('a second member without the leader lock that is a %s and %s gives %s', async (role, state, expected) => {
  const reply = { kind: 'answered', status: 503, body: JSON.stringify({ role, state }) } as const;
  const second = await probeMember({ name: 'b', apiUrl: 'http://b:8008/patroni' }, () => Promise.resolve(reply), 1);
  expect(checkResult('main', WITH_ETCD, [primary(), { ...answer('b'), probe: second }]).state).toBe(expected);
});
