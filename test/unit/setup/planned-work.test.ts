// The verdict on planned work, and a host's turn in a cluster that changes below it.
import { afterEach, describe, expect, it, vi } from 'vitest';
import { type Caution, type Finding, STOPPED_WORK } from '../../../src/client/planned-work/findings.ts';
import { successorsOf } from '../../../src/client/planned-work/successors.ts';
import type { MemberData } from '../../../src/core/model/cluster.ts';
import { type ConditionName, CONDITIONS, isConditionName } from '../../../src/features/health/catalog.ts';
import { StepRunner } from '../../../src/setup/apply/step-runner.ts';
import type { Host } from '../../../src/setup/cluster-file/cluster-spec.ts';
import { READ_STATUS } from '../../../src/setup/observe/live-cluster.ts';
import type { HostCheck } from '../../../src/setup/plan/update-steps.ts';
import { type Health, hostObstacle, withinSpec } from '../../../src/setup/update/host-verdict.ts';
import { nextMove } from '../../../src/setup/update/next-move.ts';
import { checkWithout, leaveSync } from '../../../src/setup/update/turn.ts';
import { blueprintOf, running, specOf, withDown } from './fixtures.ts';
import { healthOf } from './health.ts';

const SPEC = specOf([1, 2, 3]);
const [N1, N2, N3] = SPEC.hosts as [Host, Host, Host];
const HEALTHY = healthOf(running(SPEC));
const N3_LOST = healthOf(withDown(running(SPEC), 'n3'));
const CHECK: HostCheck = { caution: 'attended', stopped: ['database'], mayLead: false };
const CAUTIONS: readonly Caution[] = ['online', 'attended', 'unattended', 'drill'];

function found(condition: ConditionName, ...members: readonly string[]): { readonly findings: readonly Finding[] } {
  const { severity, title } = CONDITIONS[condition];
  return { findings: members.map((member) => ({ condition, severity, member, summary: title })) };
}

function withKeys(names: readonly string[], change: Partial<MemberData>): Health {
  const observation = running(SPEC);
  const cluster = observation.cluster ?? expect.unreachable();
  const members = cluster.members.map((row) =>
    names.includes(row.name) ? { ...row, data: { ...row.data, ...change } } : row,
  );
  return healthOf({ ...observation, cluster: { ...cluster, members } });
}

const notStreaming = (...names: readonly string[]): Health =>
  withKeys(names, { replicationState: 'in archive recovery' });
const damaged = (...names: readonly string[]): Health =>
  withKeys(names, { kornak: { protocol: 1, can: [], concerns: [{ kind: 'damage', detail: 'a bad page' }] } });
const mismatched = (...names: readonly string[]): Health =>
  withKeys(names, { kornak: { protocol: 1, can: [], concerns: [{ kind: 'collation', detail: '2.31' }] } });

describe('the verdict', () => {
  const frozen = HEALTHY.members.map((row) => (row.name === 'n2' ? { ...row, status: undefined } : row));

  it('names only conditions of the catalog', () => {
    expect(Object.keys(STOPPED_WORK).filter((name) => !isConditionName(name))).toEqual([]);
  });

  it.each<[string, Caution | undefined, Partial<Health>]>([
    ['nothing wrong', undefined, {}],
    ['a frozen member whose key says that it streams', 'online', { members: frozen }],
    ['a replica that is behind', 'online', { behind: ['n2'] }],
    ['an invalid pg_hba.conf', 'attended', found('hba_invalid', 'n3')],
    ['damage that doctor finds', 'unattended', found('checksum_failure', 'n2')],
    ['damage that only a key shows', 'unattended', damaged('n2')],
    ['a mismatch of one replica', 'unattended', mismatched('n2')],
    ['a mismatch that all members share', undefined, mismatched('n1', 'n2', 'n3')],
    ['a full disk', 'unattended', found('disk_full', 'n1')],
    ['a fault of the host itself', 'unattended', notStreaming('n3')],
    ['a proxy that is down', 'unattended', { routed: ['n2', 'n3'] }],
    ['an update that has broken sessions', 'drill', found('library_unloadable', 'n1')],
    [
      'replicas that need a restart',
      'drill',
      { ...notStreaming('n2', 'n3'), ...found('library_unloadable', 'n2', 'n3') },
    ],
    ['an overdue backup', 'drill', found('backup_overdue', 'n1')],
    ['no report from doctor', 'drill', { whyUndiagnosed: 'timeout' }],
    ['an overdue update', undefined, found('security_update_overdue', 'n1')],
    ['a busy application', undefined, found('lock_queue', 'n1')],
    ['logins without a password', undefined, found('hba_trust', 'n1')],
  ])('with %s, stops work from this level on: %s', (_, least, change) => {
    const stopped = CAUTIONS.filter((caution) => hostObstacle({ caution, host: N3 }, SPEC, { ...HEALTHY, ...change }));
    expect(stopped).toEqual(least === undefined ? [] : CAUTIONS.slice(CAUTIONS.indexOf(least)));
  });

  it.each<[string, Partial<Health>, readonly string[]]>([
    ['a damaged standby', damaged('n2'), ['n3']],
    ['damage that only doctor reports', found('checksum_failure', 'n2', 'n3'), []],
    ['damage everywhere', damaged('n1', 'n2', 'n3'), ['n2', 'n3']],
    ['a synchronous standby outside the file', withinSpec({ ...SPEC, hosts: [N1, N3] }, HEALTHY), ['n3']],
    ['one good copy', found('checksum_failure', 'n1', 'n2'), ['n3']],
    ['one full disk', found('disk_full', 'n2'), ['n3']],
    ['only full disks', found('disk_full', 'n2', 'n3'), ['n2', 'n3']],
  ])('chooses the successors with %s', (_, change, names) => {
    expect(successorsOf({ ...HEALTHY, ...change }).map(({ name }) => name)).toEqual(names);
  });
});

describe('a turn that has replaced the packages of a running PostgreSQL', () => {
  const alone = healthOf(withDown(withDown(running(SPEC), 'n3'), 'n2'));
  const broken = found('library_unloadable', 'n1', 'n2');

  it.each<[string, Host, Health, object]>([
    ['continues in a healthy cluster', N2, { ...HEALTHY, ...broken }, { kind: 'continue' }],
    ['hands over after a promotion, without the lost member', N1, N3_LOST, { kind: 'switchover', candidates: ['n2'] }],
    ['waits for a successor that is connecting', N1, { ...notStreaming('n2', 'n3'), ...broken }, { kind: 'wait' }],
    ['does not hand over to a damaged copy', N1, damaged('n2', 'n3'), { kind: 'wait' }],
    ['leaves the last primary running if it works', N1, alone, { kind: 'wait' }],
    ['restarts the last primary if it fails', N1, { ...alone, ...broken }, { kind: 'restart', role: 'primary' }],
    ['leaves the last standby running if it works', N2, N3_LOST, { kind: 'wait' }],
    ['restarts the last standby if it fails', N2, { ...N3_LOST, ...broken }, { kind: 'restart', role: 'replica' }],
    ['restarts a replica that cannot stream', N3, notStreaming('n3'), { kind: 'restart', role: 'replica' }],
    [
      'stops nothing during an election',
      N2,
      { ...healthOf(withDown(running(SPEC), 'n1')), ...broken },
      { kind: 'wait' },
    ],
    ['stops nothing in maintenance mode', N1, { ...N3_LOST, config: { pause: true } }, { kind: 'wait' }],
    ['stops nothing that would not start', N1, { ...N3_LOST, ...found('hba_invalid', 'n1') }, { kind: 'wait' }],
  ])('%s', (_, host, health, move) => {
    expect(nextMove(host, { ...CHECK, isOutdated: true }, SPEC, health)).toMatchObject(move);
  });
});

it('a promoted host whose PostgreSQL is unchanged hands over only in a healthy cluster', () => {
  expect([N3_LOST, HEALTHY].map((health) => nextMove(N1, CHECK, SPEC, health).kind)).toEqual(['wait', 'switchover']);
});

it('a turn switches over once after its promotion, and continues when the lost member is back', async () => {
  const swapped: Readonly<Record<string, string>> = { n1: 'n2', n2: 'n1' };
  const after = {
    ...HEALTHY,
    members: HEALTHY.members.map((row) => ({ ...row, name: swapped[row.name] ?? row.name })),
  };
  const commands: string[] = [];
  const now = (): Health => (commands.length === 0 ? N3_LOST : after);
  const context = { ...blueprintOf(SPEC), shellFor: vi.fn(), nodes: SPEC.hosts, warn: vi.fn() };
  const runner = new StepRunner({ kind: 'checkWithout', ...CHECK, host: N1 }, context, new AbortController().signal);
  vi.spyOn(runner, 'try').mockImplementation((command) => {
    commands.push(command);
    return Promise.resolve({ isOk: true, stdout: '', why: 'exit code 0' });
  });
  vi.spyOn(runner, 'tryCall').mockImplementation(({ name }) =>
    Promise.resolve({
      kind: 'answered',
      value: name === READ_STATUS.name ? now() : { unit: 'active', member: after.members[1] },
    }),
  );
  await checkWithout(runner, { ...CHECK, isOutdated: true }, () => Promise.resolve(now()));
  expect(commands).toEqual([expect.stringContaining('switchover --leader n1 --candidate n2')]);
});

describe('leaving /sync', () => {
  const replaced = healthOf(running(SPEC), ['n3']);
  afterEach(() => vi.useRealTimers());

  /** What n2's step does if it gets these readings, 20 s apart. */
  async function eventsWith(...readings: Health[]): Promise<string> {
    vi.useFakeTimers({ toFake: ['performance'] });
    const events: string[] = [];
    const context = { ...blueprintOf(SPEC), shellFor: vi.fn(), nodes: SPEC.hosts, warn: () => events.push('warn') };
    const runner = new StepRunner({ kind: 'leaveSync', ...CHECK, host: N2 }, context, new AbortController().signal);
    vi.spyOn(runner, 'call').mockImplementation((_, request) =>
      Promise.resolve(events.push((request as { isUpdating: boolean }).isUpdating ? 'mark' : 'unmark')),
    );
    await leaveSync(runner, CHECK, () => {
      events.push('read');
      vi.advanceTimersByTime(20_000);
      const next = readings.shift();
      return next
        ? Promise.resolve({ ...next, config: { synchronous_mode: true } })
        : Promise.reject(new Error('lost'));
    }).catch(() => events.push('fail'));
    return events.join(' ');
  }

  it.each<[string, Health[], string]>([
    ['waits until the spare has taken over', [HEALTHY, replaced], 'mark read read'],
    ['does not wait for a damaged spare', [damaged('n3')], 'mark read'],
    ['gives up on an agent that ignores the marker', [HEALTHY, HEALTHY], 'mark read read warn'],
    ['starts over if a member is lost', [N3_LOST, HEALTHY, replaced], 'mark read unmark read mark read'],
    ['leaves no marker after a failure', [], 'mark read unmark fail'],
  ])('%s', async (_, readings, events) => {
    expect(await eventsWith(...readings)).toBe(events);
  });
});
