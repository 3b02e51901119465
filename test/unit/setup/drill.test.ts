import { describe, expect, it } from 'vitest';
import { memberStatusFrom } from '../../../src/client/members/status.ts';
import { factsOf } from '../../../src/client/planned-work/facts.ts';
import { whyUnprotected } from '../../../src/client/planned-work/verdict.ts';
import type { ClusterSpec, Host } from '../../../src/setup/cluster-file/cluster-spec.ts';
import { isolationScript } from '../../../src/setup/drill/fault-scripts.ts';
import { chooseTarget, selectFaults, type Survey } from '../../../src/setup/drill/faults.ts';
import { measure, type Recording } from '../../../src/setup/drill/measure.ts';
import { resultDocument, resultLines } from '../../../src/setup/drill/report.ts';
import type { Row } from '../../../src/setup/drill/trial.ts';
import { keepalivedFiles } from '../../../src/setup/render/keepalived-files.ts';
import { configKey, member, view } from '../../support/core-builders.ts';
import { blueprintOf, refusalOf, running, specOf } from './fixtures.ts';
import { healthOf } from './health.ts';

const SPEC = specOf([1, 2, 3], 'proxy: {virtual_ip: 10.0.0.100}');
const TWO = specOf([1, 2], 'etcd: {hosts: {n1: 10.0.0.1, n2: 10.0.0.2, witness: 10.0.0.9}}');
const [N1] = SPEC.hosts as [Host];
const ALL = selectFaults(undefined);

/** n1 is the primary. In synchronous mode, n2 is its standby. */
function surveyOf(spec: ClusterSpec, config: Record<string, boolean> = { synchronous_mode: true }): Survey {
  const health = { ...healthOf(running(spec), config['synchronous_mode'] ? ['n2'] : []), config };
  return { spec, health, primary: spec.hosts[0] as Host, virtualIpHolder: undefined, synchronousCommit: 'on' };
}

describe('the choice of faults', () => {
  const refused = (survey: Survey, allowsLoss = false) =>
    ALL.flatMap((fault) => {
      const code = refusalOf(() => chooseTarget(fault, survey, allowsLoss))?.code;
      return code === undefined ? [] : [`${fault} ${code}`];
    });

  it('keeps their order, and refuses unknown names', () => {
    expect(selectFaults('agent, switchover,agent')).toEqual(['switchover', 'agent']);
    for (const only of ['', 'agent,', 'switchback']) expect(refusalOf(() => selectFaults(only))?.code).toBe('KN2800');
  });

  it.each([
    ['asynchronous replication', surveyOf(SPEC, {})],
    ['local commits', { ...surveyOf(SPEC), synchronousCommit: 'local' }],
  ])('needs consent to lose commits with %s', (_, survey) => {
    expect(refused(survey)).toEqual(['postgres KN2804', 'agent KN2804', 'primary-network KN2804']);
    expect(refused(survey, true)).toEqual([]);
  });

  it.each([
    ['three nodes', surveyOf(SPEC), []],
    ['two nodes', surveyOf(TWO), []],
    ['one node', surveyOf(specOf([1])), ALL],
    ['one proxy host', surveyOf(specOf([1, 2, 3], 'proxy: {hosts: [n2]}')), ['standby-network']],
    ['one etcd member', surveyOf(specOf([1, 2, 3], 'etcd: {hosts: [n1]}')), ['primary-network']],
    [
      'two strict nodes',
      surveyOf(TWO, { synchronous_mode: true, synchronous_mode_strict: true }),
      ['standby-network', 'primary-network'],
    ],
  ])('refuses what %s would not survive', (_, survey, faults) => {
    expect(refused(survey, true)).toEqual(faults.map((fault) => `${fault} KN2803`));
  });

  it.each([
    ['n3', 'n3'],
    ['n1', 'n2'],
  ])('with the virtual IP on %s, cuts off the standby %s', (virtualIpHolder, name) => {
    expect(chooseTarget('standby-network', { ...surveyOf(SPEC), virtualIpHolder }, false).host.name).toBe(name);
  });

  it('blocks the instance of VRRP that setup configures', () => {
    const [, id] = /virtual_router_id (\d+)/.exec(JSON.stringify(keepalivedFiles(N1, blueprintOf(SPEC)))) ?? [];
    expect(isolationScript(SPEC, 60)).toContain(`@th,8,8 ${id} `);
  });
});

it.each([
  ['its synchronous standby answers', { voters: ['b'], quorum: 0 }, ['a', 'b'], true],
  ['only its key is left of the synchronous standby', { voters: ['b'], quorum: 0 }, ['a', 'c'], false],
  ['only its key is left of the primary', { voters: ['b'], quorum: 0 }, ['b', 'c'], false],
  ['an election would lack a vote', { voters: ['b', 'c'], quorum: 1 }, ['a', 'b'], false],
  ['the synchronous standby may not be promoted', { voters: ['c'], quorum: 0 }, ['a', 'b', 'c'], false],
])('protection: %s', (_, sync, answering, isProtected) => {
  const cluster = view({
    config: configKey({ synchronous_mode: true }),
    leader: { name: 'a', term: 10, leaseId: 'lease-a' },
    members: [member('a'), member('b'), member('c', { tags: { nofailover: true } })],
    sync: { value: { ...view().sync.value, leader: 'a', ...sync }, revision: 1 },
  });
  const replication = ['b', 'c'].map((name) => ({ application_name: name, state: 'streaming' }));
  const statusOf = (name: string) =>
    memberStatusFrom({
      state: 'running',
      ...(name === 'a' ? { role: 'primary', replication } : { role: 'replica', replication_state: 'streaming' }),
    });
  const facts = factsOf(cluster, new Map(answering.map((name) => [name, statusOf(name)])));
  expect(whyUnprotected(facts, cluster.sync.value) === undefined).toBe(isProtected);
});

describe('the result of a fault', () => {
  const RECORDING: Recording = {
    commits: [0, 980, 1_500, 4_000, 4_020].map((atMs, n) => ({ n, atMs, sentMs: atMs })),
    sessions: [
      { kind: 'disconnected', atMs: 3_000 },
      { kind: 'connected', atMs: 3_900 },
    ],
    faultMs: 1_000,
    endMs: 4_030,
    surviving: new Set([0, 1, 3, 4, 99]),
    moments: [1_200, 20_000].map((afterMs) => ({ afterMs, text: 'promoted' })),
  };
  const rowOf = (fault: Row['fault'], wallMs: number, more: Partial<Recording> = {}): Row => ({
    ...measure({ ...RECORDING, ...more }),
    fault,
    wallMs,
    host: 'n1',
    hadVirtualIp: false,
    protectedMs: undefined,
    primaryAfter: 'n2',
  });

  it('counts a lost commit as part of the outage', () => {
    const { timeline, ...figures } = measure(RECORDING);
    expect(figures).toEqual({ outageMs: 3_020, commits: 5, lost: 1 });
    expect(timeline.map(({ afterMs }) => afterMs)).toEqual([0, 1_200, 2_000, 2_900, 3_000]);
  });

  it('claims neither an end of the outage nor a number of lost commits that it has not seen', () => {
    const rows = [rowOf('agent', 0, { endMs: 60_000, surviving: undefined })];
    const lines = resultLines({ cluster: 'c', operation: 'o', rows, alerts: undefined, problem: undefined });
    expect(lines.join('\n')).toMatch(/55\.98 s \| +unknown \| +never \| unknown/);
    expect(lines.at(-1)).not.toContain('resumed');
  });

  it('gives each alert to the last fault before its problem began', () => {
    const alerts = [5, 19, 21].map((at) => ({ alert: `at ${at}`, member: '', started_at: new Date(at).toISOString() }));
    const rows = [rowOf('postgres', 10), rowOf('agent', 20)];
    expect(resultDocument({ cluster: 'c', operation: 'o', rows, alerts, problem: undefined })).toMatchObject({
      faults: [{ alerts: [{ alert: 'at 19' }] }, { alerts: [{ alert: 'at 21' }] }],
    });
  });
});
