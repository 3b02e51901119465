// The messages about a machine that loses power at second 0, with the default settings. The alerts of b run on a simulated clock.
import { setImmediate } from 'node:timers/promises';
import { describe, expect, test } from 'vitest';
import type { ClusterView } from '../../../src/core/model/cluster.ts';
import { holdFor } from '../../../src/core/operations/holds.ts';
import { Alerting } from '../../../src/features/alerts/alerting.ts';
import type { Notification } from '../../../src/features/alerts/channels/notification.ts';
import type { Ledger } from '../../../src/features/alerts/ledger/ledger.ts';
import { alertContext, healthyView, ledger, NOW_MS } from '../../support/alert-builders.ts';
import { at, configKey, leaderKey, member, syncOf } from '../../support/core-builders.ts';

const NAMES = ['a', 'b', 'c'];
const FAILOVER_AT = new Date(NOW_MS + 2_000).toISOString();
const CHANNELS = {
  webhook: { webhook: { url: 'http://127.0.0.1:1/' } },
  slack: { slack: { url: 'http://127.0.0.1:1/' } },
  pagerduty: { pagerduty: { routing_key: 'k', url: 'http://127.0.0.1:1/' }, min_severity: 'warning' },
};

interface Story {
  /** a is the primary. */
  readonly lost: 'a' | 'c';
  readonly backAt?: number;
  readonly failoverAt?: number;
  readonly keepsKey?: true;
  /** Only its router has stopped. */
  readonly answers?: true;
  readonly silences?: Ledger['silences'];
  readonly operations?: readonly object[];
  readonly seconds?: number;
}

function viewAt(second: number, { lost, backAt = Infinity, failoverAt = 2, keepsKey }: Story): ClusterView {
  const isReplaced = lost === 'a' && second >= failoverAt;
  const leader = isReplaced ? 'b' : 'a';
  const promotion = { timeline: 1, lsn: at(5), reason: '', at: FAILOVER_AT, newLeader: 'b' };
  const keys = NAMES.filter((name) => name !== lost || keepsKey || second < 30 || second >= backAt);
  return healthyView({
    leader: leaderKey(leader),
    config: configKey({ synchronous_mode: true }),
    sync: { value: syncOf(leader, [isReplaced ? 'c' : 'b'], 0), revision: 1 },
    history: { value: isReplaced ? [promotion] : [], revision: 11 },
    members: keys.map((name) =>
      member(name, {
        connUrl: undefined,
        timeline: isReplaced ? 2 : 1,
        xlogLocation: at(1000),
        ...(name === leader ? { role: 'primary' } : { replicationState: 'streaming' }),
      }),
    ),
  });
}

async function messagesOf(type: keyof typeof CHANNELS, story: Story) {
  const { lost, backAt = Infinity, silences = [], operations = [], seconds = 100 } = story;
  let second = -5;
  const isOff = (name: string, afterS = 0): boolean => name === lost && second >= afterS && second < backAt;
  const event = { member: 'b', wallAt: FAILOVER_AT, evidence: { previous: 'a' } };
  const events = ['leader.acquired', 'postgres.promoted'].map((kind) => ({ ...event, kind }));
  const context = {
    ...alertContext({ channels: [CHANNELS[type]] }, () => 1_000 * second),
    name: 'b',
    member: { status: () => undefined },
    cluster: () => ({ view: viewAt(second, story), isCurrent: true, journals: () => [events] }),
    operations: { list: () => operations },
    callApi({ url }: { url: string }) {
      const { hostname } = new URL(url);
      if (isOff(hostname) && !story.answers) return Promise.resolve({ kind: 'unreachable', why: 'EHOSTUNREACH' });
      const isPrimary = hostname === viewAt(second, story).leader?.name;
      const replication = [{ application_name: 'standby', state: 'streaming', sync_state: 'sync' }];
      const status = isPrimary ? { role: 'primary', replication } : { role: 'replica', replication_state: 'streaming' };
      const body = JSON.stringify({ state: 'running', ...status });
      return Promise.resolve({ kind: 'answered', status: isPrimary ? 200 : 503, body });
    },
  };
  const file = {
    ledger: ledger({ silences }),
    set: (changed: Ledger): void => void (file.ledger = changed),
    save: () => Promise.resolve(),
  };
  const alerting = new Alerting(context as never, file as never);
  Object.defineProperty(alerting.collector, 'readings', {
    get() {
      const primary = viewAt(second, story).leader?.name;
      const proxy = { kind: 'haproxy', address: '/s', writesTo: primary };
      const proxies = NAMES.map((router) => ({ ...proxy, router, state: isOff(router, 3) ? 'offline' : 'ok' }));
      return { routing: { primary, proxies } };
    },
  });
  const sent: (Notification & { second: number })[] = [];
  for (const outbox of alerting.outboxes)
    outbox.channel = {
      ...outbox.channel,
      send(notification) {
        sent.push({ ...notification, second });
        return Promise.resolve({ isDelivered: true, error: undefined });
      },
    };
  for (; second < seconds; second += 1) {
    await alerting.evaluate();
    await setImmediate();
  }
  return sent.filter(({ status, conversation }) => status === 'firing' || conversation !== undefined);
}

describe.each(['webhook', 'slack', 'pagerduty'] as const)('the first message to %s', (type) => {
  test('names a lost replica, and says that no failover happened', async () => {
    const [first] = await messagesOf(type, { lost: 'c' });
    expect(first).toMatchObject({
      alert: 'member_down',
      member: 'c',
      summary: 'c is no longer registered in etcd; no failover happened, and the primary is a',
      second: type === 'slack' ? 75 : 45,
    });
  });

  test('names a lost primary and its successor', async () => {
    const [first] = await messagesOf(type, { lost: 'a' });
    const failover = `b took over from a at ${FAILOVER_AT}`;
    expect(first?.summary).toBe(
      type === 'pagerduty'
        ? `a is no longer registered in etcd; a failover happened: ${failover}`
        : `a does not answer; ${failover}`,
    );
  });

  test('does not wait if no member takes over', async () => {
    const [first] = await messagesOf(type, { lost: 'a', failoverAt: Infinity, seconds: 10 });
    expect(first).toMatchObject({ alert: 'no_primary', summary: expect.stringMatching(/a: unreachable.*no failover/) });
  });
});

test.each(['a', 'c'] as const)('the loss of %s is one incident, and a program still gets each alert', async (lost) => {
  const story = { lost, backAt: 140, seconds: 230 };
  expect(await messagesOf('pagerduty', story)).toMatchObject([{ alert: 'member_down', member: lost }]);
  expect((await messagesOf('webhook', story)).at(-1)).toMatchObject({ alert: 'proxy_offline' });
});

test('a chat that first hears of a loss when it is over learns whether a failover happened', async () => {
  expect(await messagesOf('slack', { lost: 'c', backAt: 50 })).toMatchObject([
    { alert: 'member_down', status: 'resolved', summary: expect.stringContaining('no failover happened') },
  ]);
});

test('a router that stops beside a running agent is reported after the usual delay', async () => {
  expect(await messagesOf('webhook', { lost: 'c', answers: true, keepsKey: true })).toMatchObject([
    { alert: 'proxy_offline', second: 18, summary: expect.not.stringContaining('answer') },
  ]);
});

test('a warning does not wait for ever if the silent member keeps its key', async () => {
  expect(await messagesOf('pagerduty', { lost: 'c', keepsKey: true })).toMatchObject([
    { alert: 'proxy_offline', second: 92, summary: expect.stringMatching(/^c does not answer; .*no failover/) },
  ]);
});

describe('a planned reboot', () => {
  const endsMs = NOW_MS + 150_000;
  const hold = holdFor('host restart', { members: ['c'], estimateMs: 150_000 });

  describe.each<[string, Partial<Story>]>([
    ['a silence', { silences: [{ id: 's', alert: 'all', member: 'c', reason: '', endsMs, keepMs: endsMs }] }],
    ['an operation', { operations: [{ id: '1', kind: 'setup', state: 'running', hold }] }],
  ])('under %s', (_, plan) => {
    test('pages nobody', async () => {
      expect(await messagesOf('pagerduty', { lost: 'c', backAt: 120, seconds: 200, ...plan })).toEqual([]);
    });

    test('is one incident about the machine if that does not return', async () => {
      const sent = await messagesOf('pagerduty', { lost: 'c', seconds: 250, ...plan });
      expect(sent).toMatchObject([{ alert: 'member_down', member: 'c' }]);
    });
  });
});
