// Runs the alerts of replica b on a simulated clock. The leader is a.
import { setImmediate } from 'node:timers/promises';
import { describe, expect, test, vi } from 'vitest';
import type { ClusterView } from '../../../src/core/model/cluster.ts';
import { lsn } from '../../../src/core/model/lsn.ts';
import { type Notification, notificationOf, subjectOf } from '../../../src/features/alerts/channels/notification.ts';
import { LEDGER, mergeLedgers } from '../../../src/features/alerts/ledger/ledger.ts';
import {
  type Change,
  isDue,
  isOutage,
  pendingChanges,
  withChange,
} from '../../../src/features/alerts/ledger/transitions.ts';
import { Observer } from '../../../src/features/alerts/observer.ts';
import { alertSettings, healthyView, incident, ledger, verdictFor } from '../../support/alert-builders.ts';
import { configKey, leaderKey, member, syncOf } from '../../support/core-builders.ts';

const SETTINGS = alertSettings();
const DOCUMENTS = {
  primary: { state: 'running', role: 'primary' },
  crashed: { state: 'crashed', role: 'primary' },
  starting: { state: 'starting', role: 'uninitialized' },
  streaming: { state: 'running', role: 'replica', replication_state: 'streaming' },
  waiting: { state: 'running', role: 'replica' },
};

interface World extends Record<'a' | 'b' | 'c', keyof typeof DOCUMENTS | 'gone'> {
  readonly view: ClusterView | undefined;
  readonly why?: string;
  readonly systemId?: string;
  readonly events?: readonly object[];
  /** What a login to the PostgreSQL of a finds. */
  readonly server: 'primary' | 'down' | 'hung';
}

const HEALTHY: World = { a: 'primary', b: 'streaming', c: 'streaming', view: healthyView(), server: 'primary' };

/** The first notification of an outage within `seconds`, observed in 30 steps, and its second. */
async function firstPage(
  at: (second: number) => Partial<World>,
  onLogin: () => void = () => undefined,
  seconds = 30,
): Promise<(Notification & { second: number }) | undefined> {
  let second = 0;
  const world = (): World => ({ ...HEALTHY, ...at(second) });
  const context = {
    name: 'b',
    clock: { bootMs: () => second * 1_000 },
    settings: () => SETTINGS,
    cluster: () => ({
      view: world().view,
      isCurrent: world().view !== undefined,
      journals: () => [world().events ?? []],
    }),
    callApi({ url }: { url: string }) {
      const state = world()[new URL(url).hostname as 'a'];
      if (state === 'gone') return Promise.resolve({ kind: 'failed', why: world().why ?? 'connect EHOSTUNREACH' });
      const body = JSON.stringify(DOCUMENTS[state]);
      return Promise.resolve({ kind: 'answered', status: state === 'primary' ? 200 : 503, body });
    },
  };
  const observer = new Observer(context as never, (name) => {
    onLogin();
    const { server } = world();
    return server === 'hung' ? new Promise(() => undefined) : Promise.resolve(name === 'a' && server === 'primary');
  });
  const known = ledger({
    roster: ['a', 'b', 'c'].map((name) => ({ name, apiUrl: `http://${name}/`, isForgotten: false, generation: 1 })),
  });
  let pending: readonly Change[] = [];
  for (; second <= seconds; second += seconds / 30) {
    const nowMs = second * 1_000;
    const { parts } = await observer.observe({ ...known, systemId: world().systemId ?? known.systemId });
    pending = pendingChanges(known, verdictFor(parts), pending, nowMs);
    const due = pending.find((change) => isOutage(change.subject) && isDue(change, SETTINGS, nowMs));
    const [fired] = due ? LEDGER.parse(withChange(known, due, 'main', 0)).incidents : [];
    const sender = { scope: 'main', name: 'b', runbookUrl: undefined };
    if (fired) return { ...notificationOf({ incident: fired, status: 'firing' }, sender), second };
    await setImmediate();
  }
  return undefined;
}

describe('a member that reaches no other member', () => {
  const alone = { a: 'gone', c: 'gone', server: 'down' } as const;
  const page = { alert: 'no_primary', severity: 'critical', member: null, second: 5 };

  test.each<[string, (second: number) => Partial<World>, boolean]>([
    ['without etcd', () => ({ ...alone, view: undefined }), true],
    ['before it has noticed the loss of etcd', () => alone, false],
    ['if it loses etcd during the delay', (second) => ({ ...alone, ...(second > 3 && { view: undefined }) }), true],
  ])('pages on time, and says only what it knows, %s', async (_, at, namesEtcd) => {
    const sent = await firstPage(at);
    expect(sent).toMatchObject({ ...page, alert: 'member_isolated', member: 'b' });
    expect(sent && subjectOf(sent)).toBe('[CRITICAL] main: cut off from the cluster (b)');
    expect(sent?.summary).not.toContain('no member accepts writes');
    expect(sent?.summary.includes('etcd is unreachable')).toBe(namesEtcd);
    expect(sent?.hint).toContain('another host');
  });

  test.each<[string, Partial<World>]>([
    ['etcd shows that there is no leader', { view: healthyView({ leader: undefined }) }],
    ['another replica answers', { view: undefined, c: 'waiting' }],
  ])('reports the outage as a fact if %s', async (_, more) => {
    expect(await firstPage(() => ({ ...alone, ...more }))).toMatchObject({ ...page, title: 'no primary' });
  });

  test('reports no primary if the other hosts refuse connections and replication has ended', async () => {
    const sent = await firstPage(() => ({ ...alone, view: undefined, b: 'waiting', why: 'connect ECONNREFUSED' }));
    expect(sent).toMatchObject({ ...page, title: 'no primary reachable from b' });
  });

  test('does not start the delay again when the lock expires', async () => {
    const view = healthyView({ leader: undefined });
    expect(await firstPage((second) => ({ ...alone, ...(second > 3 && { view }) }))).toMatchObject(page);
  });

  test('keeps its wording when an older member returns the incident without it', () => {
    const own = ledger({ incidents: [incident({ seenOnlyBy: 'b' })] });
    const older = ledger({ incidents: [incident()] });
    expect([mergeLedgers(own, older), mergeLedgers(older, own)]).toEqual([own, own]);
  });
});

describe("while the leader's agent restarts", () => {
  const synchronous = (voters: string[], isStrict = false): ClusterView =>
    healthyView({
      config: configKey({ synchronous_mode: true, synchronous_mode_strict: isStrict }),
      sync: { value: syncOf('a', voters, 0), revision: 1 },
    });
  const stalled = member('a', { role: 'primary', kornak: { protocol: 1, can: [], unfit: 'stalled' } });

  test.each<[string, Partial<World>]>([
    ['asynchronously', {}],
    ['with a synchronous standby', { view: synchronous(['C'], true) }],
    ['with one replica left', { view: synchronous(['b']), c: 'gone' }],
  ])('nothing is sent if PostgreSQL commits %s', async (_, more) => {
    expect(await firstPage((second) => ({ ...more, a: second < 15 ? 'gone' : 'starting' }))).toBeUndefined();
  });

  describe.each<[string, Partial<World>]>([
    ['PostgreSQL is down', { server: 'down' }],
    ['the lock has expired', { view: healthyView({ leader: undefined }) }],
    ['a dead member has the lock', { view: healthyView({ leader: leaderKey('c'), members: [] }), c: 'gone' }],
    ['etcd is unreachable', { view: undefined }],
    ['the disk has stalled', { view: healthyView({ members: [stalled] }) }],
    ['the synchronous standby is gone', { view: synchronous(['c']), c: 'gone' }],
    ['the synchronous standby does not stream', { view: synchronous(['c']), c: 'waiting' }],
    ['a strict cluster has no synchronous standby', { view: synchronous([], true) }],
    ['the new agent reports a crash', { a: 'crashed' }],
  ])('%s', (_, fault) => {
    test.each([0, 10])('from second %i, which pages after the usual delay', async (start) => {
      const sent = await firstPage((second) => ({ a: 'gone', ...(second >= start && fault) }));
      expect(sent?.second).toBe(start + 5);
    });
  });

  test('a login that hangs does not delay the page', async () => {
    expect(await firstPage(() => ({ a: 'gone', server: 'hung' }))).toMatchObject({ second: 5 });
  });

  test("a successful login counts for 3 s, like an agent's answer", async () => {
    const sent = await firstPage((second) => ({ a: 'gone', server: second > 10 ? 'hung' : 'primary' }));
    expect(sent?.second).toBe(10 + 3 + 5);
  });
});

test('a healthy cluster costs no login', async () => {
  const onLogin = vi.fn();
  expect(await firstPage(() => ({}), onLogin)).toBeUndefined();
  expect(onLogin).not.toHaveBeenCalled();
});

describe('a first installation', () => {
  const empty = { a: 'starting', b: 'starting', c: 'starting', server: 'down' } as const;
  const withoutEtcd = { ...empty, view: undefined, systemId: '' };
  const initializing = {
    ...withoutEtcd,
    view: healthyView({ leader: undefined, initialize: { value: '', revision: 1 } }),
  };
  const status = { optime: undefined, slots: {}, retainSlots: [] };
  const starting = { ...empty, view: healthyView({ members: [member('a', { state: 'starting' })], status }) };
  const events = [{ kind: 'cluster.bootstrapped', member: 'a', wallAt: '2024-01-01T00:00:00Z' }];

  test.each<[string, (second: number) => Partial<World>]>([
    ['etcd is slow to form', () => withoutEtcd],
    ['the first start is slow', (second) => (second === 0 ? initializing : starting)],
    ['the alerts begin during the first start', () => ({ ...starting, events })],
  ])('pages only after ten minutes if %s', async (_, at) => {
    expect(await firstPage(at, undefined, 900)).toMatchObject({ alert: 'no_primary', second: 630 });
  });

  test.each<[string, (second: number) => Partial<World>]>([
    ['its first primary fails', (second) => [initializing, {}][second] ?? { ...starting, events }],
    ['the members have data, and only the alerts are new', () => ({ ...withoutEtcd, a: 'crashed', b: 'waiting' })],
    ['an old cluster starts slowly', () => starting],
    [
      'a primary has run before the alerts began',
      () => ({ ...starting, events, view: { ...starting.view, status: { ...status, optime: lsn(1) } } }),
    ],
  ])('is not assumed if %s', async (_, at) => {
    expect((await firstPage(at))?.second).toBeLessThan(10);
  });
});
