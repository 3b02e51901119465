import { describe, expect, test } from 'vitest';
import { demoteCluster, promoteCluster } from '../../../src/ctl/commands/standby-cluster/standby-cluster.ts';
import { reinit } from '../../../src/ctl/commands/reinit/reinit.ts';
import { Refusal } from '../../../src/system/refusal.ts';
import type { ClusterReading } from '../../../src/client/client.ts';
import { OperationsRig } from '../../support/operations-rig.ts';
import { aSession, BATMAN, type FakeSession, readingOf, type Scenario, ETCD_DOWN } from './a-session.ts';

const OPTIONS = { cluster: 'batman', force: false };
const TARGET = { host: 'far' };
const DONE = { kind: 'answered', status: 200, body: '{}' } as const;
const OF_STANDBY = '{"standby_cluster":{"host":"far"}}';

const member = (role: string, state = 'running'): string =>
  `{"conn_url":"postgres://127.0.0.1:5432/postgres","api_url":"http://127.0.0.1:8008/patroni","state":"${state}","role":"${role}"}`;

/** The contents of etcd for each successive read. The last entry repeats. */
function session(readings: readonly Readonly<Record<string, string>>[], more: Partial<Scenario> = {}): FakeSession {
  const one = aSession({ answers: ['y'], api: () => DONE, ...more });
  let next = 0;
  const keys = () => Object.entries({ ...BATMAN, ...readings[Math.min(next++, readings.length - 1)] });
  const read = () => Promise.resolve(readingOf(Object.fromEntries(keys().filter(([, value]) => value !== ''))));
  return { ...one, dcs: { ...one.dcs, read } };
}

const LEADS = { leader: 'postgresql0', 'members/postgresql0': member('primary') };

describe('demote-cluster', () => {
  test('prompts, patches the configuration through the leader and reports progress every second', async () => {
    const one = session([
      LEADS,
      { ...LEADS, 'members/postgresql0': member('demoted', 'stopped') },
      { ...LEADS, config: OF_STANDBY, 'members/postgresql0': member('standby_leader') },
    ]);
    const target = { ...TARGET, port: '5433', primarySlotName: 'near', restoreCommand: 'cp %f %p' };
    expect(await demoteCluster({ ...OPTIONS, ...target }, one)).toBe(0);
    expect(one.terminal.questions).toEqual(['Are you sure you want to demote batman cluster? [y/N]: ']);
    expect(one.calls[0]).toMatchObject({
      method: 'PATCH',
      body: { standby_cluster: { host: 'far', port: '5433', primary_slot_name: 'near', restore_command: 'cp %f %p' } },
    });
    const lines = one.terminal.outLines.filter((line) => line.startsWith('2026-'));
    expect(lines).toEqual([
      '2026-11-23 06:38:50 cluster is unlocked: False, leader role: demoted, leader state: stopped',
      '2026-11-23 06:38:51 cluster is successfully demoted',
    ]);
  });

  test('sets a port for each host, and the name on the remote cluster', async () => {
    const one = session([LEADS, { ...LEADS, config: OF_STANDBY, 'members/postgresql0': member('standby_leader') }]);
    await demoteCluster({ ...OPTIONS, host: 'a,b', port: '5432,5433', applicationName: 'dr' }, one);
    expect(one.calls[0]).toMatchObject({
      body: { standby_cluster: { host: 'a,b', port: '5432,5433', application_name: 'dr' } },
    });
  });

  test('shows the LSN that the remote cluster must reach before its promotion', async () => {
    const follows = member('standby_leader').replace('{', '{"xlog_location":67108960,');
    const one = session([LEADS, { ...LEADS, config: OF_STANDBY, 'members/postgresql0': follows }]);
    await demoteCluster({ ...OPTIONS, ...TARGET }, one);
    expect(one.terminal.talkLines.at(-1)).toContain('up to 0/4000060');
  });

  test('waits for the previous leader even if the leader has changed', async () => {
    const moved = { leader: 'postgresql1', 'members/postgresql1': member('standby_leader'), config: OF_STANDBY };
    const one = session([
      LEADS,
      { ...moved, 'members/postgresql0': member('demoted', 'stopped') },
      { ...moved, 'members/postgresql0': member('replica') },
    ]);
    expect(await demoteCluster({ ...OPTIONS, force: true, ...TARGET }, one)).toBe(0);
    expect(one.terminal.questions).toEqual([]);
    expect(one.terminal.text).toContain(
      "cluster is unlocked: False, leader role: standby_leader, leader state: running, previous leader state: 'stopped'",
    );
  });

  test.each([
    ['the cluster has no leader', { leader: '' }, TARGET, 'Cluster has no leader, demotion is not possible'],
    ['it is already a standby cluster', { config: OF_STANDBY }, TARGET, 'Cluster is already in the required state'],
    ['no source is given', {}, {}, 'At least --host, --port or --restore-command'],
    ['the port is invalid', {}, { ...TARGET, port: 'x' }, 'standby_cluster.port: x: must be a port'],
  ])('fails if %s', async (_, keys, target, why) => {
    const one = session([{ ...LEADS, ...keys }]);
    await expect(demoteCluster({ ...OPTIONS, ...target }, one)).rejects.toThrow(why);
    expect(one.calls).toEqual([]);
  });
});

describe('promote-cluster', () => {
  const before = { ...LEADS, config: OF_STANDBY, 'members/postgresql0': member('standby_leader') };

  test('warns about two primaries, removes standby_cluster and waits for a primary', async () => {
    const one = session([before, before, LEADS]);
    expect(await promoteCluster(OPTIONS, one)).toBe(0);
    expect(one.terminal.talkLines[0]).toContain('does not stop the remote cluster');
    expect(one.terminal.questions).toEqual(['Are you sure you want to promote batman cluster? [y/N]: ']);
    expect(one.calls.at(-1)).toMatchObject({ method: 'PATCH', body: { standby_cluster: null } });
    const lines = one.terminal.outLines.filter((line) => line.startsWith('2026-'));
    expect(lines).toEqual([
      '2026-11-23 06:38:50 cluster is unlocked: False, leader role: standby_leader, leader state: running',
      '2026-11-23 06:38:51 cluster is successfully promoted',
    ]);
  });

  const withSource = (...states: readonly string[]): FakeSession => {
    const body = JSON.stringify(states.map((state, index) => ({ host: `far${index}`, port: 5432, state })));
    return session([before, LEADS], { api: ({ method }) => (method === 'GET' ? { ...DONE, body } : DONE) });
  };
  const strictly = { ...OPTIONS, force: true, requireSourceStopped: true };

  test.each([false, true])('names a source that is still a primary, and promotes (--force: %s)', async (force) => {
    const one = withSource('standby', 'primary');
    expect(await promoteCluster({ ...OPTIONS, force }, one)).toBe(0);
    expect(one.terminal.talkLines[0]).toContain('far1:5432');
    expect(one.terminal.questions).toEqual(force ? [] : [expect.stringContaining('far1:5432')]);
  });

  test.each([
    ['a primary', withSource('unknown', 'primary'), 'KN2260'],
    ['a host that does not answer', withSource('stopped', 'unknown'), 'KN2261'],
    ['an archive', withSource(), 'KN2261'],
    ['a leader that cannot check', session([before], { api: () => ({ ...DONE, status: 503 }) }), 'KN2261'],
  ])('--require-source-stopped refuses %s', async (_, one, code) => {
    await expect(promoteCluster(strictly, one)).rejects.toMatchObject({ problem: { code } });
    expect(one.calls).toMatchObject([{ method: 'GET' }]);
  });

  test('--require-source-stopped accepts stopped servers and standbys', async () => {
    expect(await promoteCluster(strictly, withSource('stopped', 'standby'))).toBe(0);
  });

  test('keeps waiting through a brief etcd outage', async () => {
    const one = session([before, before, LEADS]);
    let reads = 0;
    const halting = (cluster: string): Promise<ClusterReading> => {
      reads += 1;
      return reads === 2 ? Promise.reject(new Refusal(ETCD_DOWN)) : one.dcs.read(cluster);
    };
    expect(await promoteCluster(OPTIONS, { ...one, dcs: { ...one.dcs, read: halting } })).toBe(0);
    expect(one.terminal.text).toContain(`2026-11-23 06:38:50 ${ETCD_DOWN.message}\n`);
    expect(one.terminal.text).toContain('cluster is successfully promoted');
  });

  test('fails if the cluster is not a standby cluster, or the prompt is declined', async () => {
    await expect(promoteCluster(OPTIONS, session([LEADS]))).rejects.toThrow('Cluster is already in the required state');
    const one = session([before], { answers: ['n'] });
    await expect(promoteCluster(OPTIONS, one)).rejects.toThrow('Aborted cluster promotion');
    expect(one.calls).toMatchObject([{ method: 'GET' }]);
  });

  test('reports a refusal from the REST API, and a timeout', async () => {
    const refused = session([before], { api: () => ({ kind: 'answered', status: 409, body: 'no' }), isStrict: true });
    expect(await promoteCluster(OPTIONS, refused)).toBe(1);
    expect(refused.terminal.text).toContain('Failed to promote batman cluster: status code=409, (no)');
    const late = session([before]);
    expect(await promoteCluster(OPTIONS, late)).toBe(1);
    expect(late.terminal.text).toContain('has not been promoted after 10 minutes');
  });
});

describe.each(['unreachable', 'full'])('without a record, because etcd is %s', (fault) => {
  function unrecorded(one: FakeSession): FakeSession {
    const rig = new OperationsRig();
    const laptop = rig.process('laptop');
    if (fault === 'unreachable') laptop.isConnected = false;
    else rig.store.txn = () => Promise.resolve({ kind: 'notDone', why: 'database space exceeded' });
    return { ...one, dcs: { ...one.dcs, operations: () => laptop.operations } };
  }

  test('promote-cluster still sends its request', async () => {
    const one = unrecorded(session([{ config: OF_STANDBY, 'members/postgresql0': member('standby_leader') }, LEADS]));
    expect(await promoteCluster(OPTIONS, one)).toBe(0);
    expect(one.calls.at(-1)).toMatchObject({ method: 'PATCH', body: { standby_cluster: null } });
  });

  test('reinit still sends its request', async () => {
    const one = unrecorded(session([LEADS]));
    expect(await reinit({ ...OPTIONS, members: ['postgresql1'] }, one)).toBe(0);
    expect(one.calls).toMatchObject([{ method: 'POST', url: expect.stringContaining('/reinitialize') }]);
  });
});
