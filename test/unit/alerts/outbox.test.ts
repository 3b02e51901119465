import { describe, expect, test } from 'vitest';
import type { Attempt } from '../../../src/features/alerts/channels/attempt.ts';
import { areAllChannelsFailing } from '../../../src/features/alerts/channels/heartbeat.ts';
import { type Notification, testNotification, textOf } from '../../../src/features/alerts/channels/notification.ts';
import { Outbox } from '../../../src/features/alerts/channels/outbox.ts';
import { type Incident, LEDGER, mergeLedgers, pruned, STAGE } from '../../../src/features/alerts/ledger/ledger.ts';
import { withQueued } from '../../../src/features/alerts/ledger/queue.ts';
import { incident, ledger } from '../../support/alert-builders.ts';

const DAY_MS = 86_400_000;
const QUEUED = { c: STAGE.queued };
const FAILURE: Attempt = { isDelivered: false, error: 'HTTP 500' };

function setUp(incidents: readonly Incident[], position = 0, type: 'webhook' | 'smtp' | 'pagerduty' = 'webhook') {
  const world = {
    nowMs: 0,
    ledger: ledger({ incidents }),
    attempts: [] as string[],
    sent: [] as Notification[],
    logged: [] as string[],
    reply: (): Promise<Attempt> => Promise.resolve({ isDelivered: true, error: undefined }),
  };
  const outbox = new Outbox(
    {
      id: 'c',
      name: 'hook',
      type,
      target: '',
      minSeverity: 'info',
      send(notification) {
        const { id, status } = notification;
        world.sent.push(notification);
        world.attempts.push(`${world.nowMs / 1000} ${id} ${status}`);
        return world.reply();
      },
    },
    {
      clock: {
        bootMs: () => world.nowMs,
        wallAt: () => new Date(world.nowMs).toISOString(),
        after: () => () => undefined,
      },
      log: { log: (level) => void world.logged.push(level) },
      ledger: () => world.ledger,
      update: (changed) => void (world.ledger = changed),
      sender: () => ({ scope: 'main', name: 'a', runbookUrl: '' }),
      findings: () => [],
      amend: (notification) => notification,
      delayMs: () => 0,
      position: () => position,
    },
  );
  const run = async (seconds: number): Promise<void> => {
    for (let second = 0; second < seconds; second += 1) {
      outbox.flush({ askedMs: Infinity, sending: [] });
      await new Promise(setImmediate);
      world.nowMs += 1000;
    }
  };
  return { world, outbox, run };
}

test('retries with backoff, logs the failure once, and sends "resolved" only after "firing"', async () => {
  const { world, outbox, run } = setUp([incident({ stages: QUEUED, resolvedMs: 2000 })]);
  const succeed = world.reply;
  world.reply = () => Promise.resolve(FAILURE);
  await run(62);
  expect(world.attempts.map((line) => Number.parseInt(line, 10))).toEqual([0, 1, 3, 7, 15, 31, 61]);
  expect(outbox.status()).toMatchObject({ state: 'failing', error: 'HTTP 500', queued: 1, failed: 7 });
  world.reply = succeed;
  await run(40);
  expect(world.attempts.slice(7)).toEqual(['91 i1 firing', '92 i1 resolved']);
  expect(outbox.status()).toMatchObject({ state: 'ok', error: undefined, queued: 0, sent: 2, dropped: 0 });
  expect(world.logged).toEqual(['WARNING', 'INFO']);
});

test('a message that may have arrived is repeated after a minute, and then at most every ten', async () => {
  const { world, run } = setUp([incident({ stages: QUEUED })]);
  world.reply = () => Promise.resolve(world.nowMs < 5_000 ? FAILURE : { ...FAILURE, mayHaveArrived: true });
  await run(2_200);
  expect(world.attempts.map((line) => Number.parseInt(line, 10))).toEqual([0, 1, 3, 7, 67, 187, 427, 907, 1507, 2107]);
});

test.each([
  ['does not wait for a message that may have arrived', { mayHaveArrived: true }, 5],
  ['waits for Retry-After', { retryAfterMs: 600_000 }, 600],
])('a new message %s', async (_, advice, second) => {
  const { world, run } = setUp([incident({ stages: QUEUED })]);
  world.reply = () => Promise.resolve({ ...FAILURE, ...advice });
  await run(5);
  const added = incident({ id: 'i2', alert: 'etcd_quota', stages: QUEUED });
  world.ledger = ledger({ incidents: [...world.ledger.incidents, added] });
  await run(second - 5);
  expect(world.attempts).toEqual(['0 i1 firing']);
  await run(1);
  expect(world.attempts).toContain(`${second} i2 firing`);
});

test('a new mail does not repeat an alert that may have arrived, but their copies are one mail', async () => {
  const { world, run } = setUp([incident({ stages: QUEUED })], 0, 'smtp');
  world.reply = () => Promise.resolve({ ...FAILURE, mayHaveArrived: true });
  await run(5);
  const added = incident({ id: 'i2', alert: 'disk_full', stages: QUEUED });
  world.ledger = ledger({ incidents: [...world.ledger.incidents, added] });
  await run(170);
  expect(world.attempts).toEqual(['0 i1 firing', '5 i2 firing', '60 i1 firing']);
  expect(world.sent.map((each) => textOf(each).includes('disk_full'))).toEqual([false, true, true]);
});

test('the end of an alert does not wait for the next copy of its beginning', async () => {
  const { world, run } = setUp([incident({ stages: QUEUED })], 0, 'smtp');
  world.reply = () => Promise.resolve({ ...FAILURE, mayHaveArrived: true });
  await run(70);
  world.ledger = ledger({ incidents: [incident({ stages: QUEUED, resolvedMs: world.nowMs })] });
  await run(70);
  expect(world.attempts).toEqual(['0 i1 firing', '60 i1 firing', '70 i1 resolved', '130 i1 resolved']);
});

test('a channel fails with the second unanswered attempt of a message, and not with the first', async () => {
  const { world, outbox, run } = setUp([incident({ stages: QUEUED })]);
  world.reply = () => Promise.resolve({ ...FAILURE, mayHaveArrived: true });
  await run(60);
  expect(outbox.failure(15_000)).toBeUndefined();
  await run(1);
  expect(outbox.failure(15_000)).toMatchObject({ name: 'hook' });
});

test('a long Retry-After counts as a failing channel, and a successful test ends the wait', async () => {
  const { world, outbox, run } = setUp([incident({ stages: QUEUED })]);
  const succeed = world.reply;
  world.reply = () => Promise.resolve({ ...FAILURE, retryAfterMs: 3_600_000 });
  await run(10);
  expect(outbox.failure(15_000)).toBeUndefined();
  await run(10);
  expect(outbox.failure(15_000)).toMatchObject({ name: 'hook' });
  world.reply = succeed;
  await outbox.test(testNotification('t', '', { scope: 'main', name: 'a', runbookUrl: '' }));
  await run(1);
  expect(world.attempts).toEqual(['0 i1 firing', '20 t test', '20 i1 firing']);
});

test('the second member waits its turn, and sends only what the first has not', async () => {
  const { world, run } = setUp(
    [incident({ stages: QUEUED }), incident({ id: 'i2', alert: 'etcd_quota', stages: QUEUED })],
    1,
  );
  await run(1);
  world.ledger = ledger({
    incidents: [incident({ stages: { c: STAGE.firingSent } }), ...world.ledger.incidents.slice(1)],
  });
  await run(5);
  expect(world.attempts).toEqual(['2 i2 firing']);
});

test('a hanging receiver gets few requests at once, and "no primary" is not held up by them', async () => {
  const backlog = Array.from({ length: 20 }, (_, index) =>
    incident({ id: `d${index}`, alert: 'disk_filling', stages: QUEUED }),
  );
  const { world, outbox, run } = setUp(backlog);
  world.reply = () => new Promise(() => undefined);
  await run(3);
  expect(world.attempts).toHaveLength(4);
  world.ledger = ledger({ incidents: [...backlog.slice(0, 15), incident({ stages: QUEUED })] });
  await run(1);
  expect(world.attempts.slice(4)).toEqual(['3 i1 firing']);
  expect(outbox.status()).toMatchObject({ queued: 16, dropped: 5 });
});

test(`only "no primary" does not wait for another member's attempt`, () => {
  const { world, outbox } = setUp([
    incident({ stages: QUEUED }),
    incident({ id: 'i2', alert: 'etcd_quota', stages: QUEUED }),
  ]);
  outbox.flush({ askedMs: 0, sending: ['c/i1/firing', 'c/i2/firing'] });
  expect(world.attempts).toEqual(['0 i1 firing']);
});

describe('reminders', () => {
  const open = (id: string, more: Partial<Incident> = {}): Incident =>
    incident({ id, alert: 'member_down', member: id, startedMs: 0, stages: { c: STAGE.firingSent }, ...more });

  test('are one message a day for all open problems', async () => {
    const { world, run } = setUp([
      open('a'),
      open('b'),
      open('c', { resolvedMs: 0, stages: {} }),
      open('d', { alert: 'failover' }),
    ]);
    for (let hour = 0; hour < 80; hour += 1) {
      world.nowMs = hour * 3_600_000;
      await run(2);
    }
    expect(world.attempts.map((line) => Number.parseInt(line, 10) / 3_600)).toEqual([24, 48, 72]);
    expect(new Set(world.sent.map(({ id }) => id)).size).toBe(3);
    expect(world.sent[0]).toMatchObject({
      status: 'reminder',
      severity: 'warning',
      alerts: [{ id: 'a' }, { id: 'b' }],
    });
  });

  test('pause during a silence, and do not follow a late first notification', async () => {
    const { world, run } = setUp([open('a', { stages: QUEUED })]);
    world.nowMs = 2 * DAY_MS;
    await run(5);
    const silence = { id: 's', alert: 'member_down', member: 'a', reason: '', endsMs: 9 * DAY_MS, keepMs: 9 * DAY_MS };
    world.ledger = { ...world.ledger, silences: [silence] };
    for (const day of [5, 9]) {
      world.nowMs = day * DAY_MS;
      await run(5);
    }
    expect(world.sent.map(({ status }) => status)).toEqual(['firing', 'reminder']);
  });

  test.each([
    ['are not repeated by another member', 1, 0],
    ['continue after one from a clock that was years ahead', 900, 1],
  ])('%s', async (_, day, count) => {
    const { world, run } = setUp([open('a')]);
    const other = LEDGER.parse(ledger({ reminders: [{ channel: 'c', atMs: day * DAY_MS }] }));
    world.nowMs = DAY_MS;
    for (const copy of [other, ledger(), other]) {
      world.ledger = pruned(mergeLedgers(world.ledger, copy), world.nowMs);
      await run(3);
    }
    expect(world.sent).toHaveLength(count);
  });

  test('fit into a Telegram message', async () => {
    const { world, run } = setUp(Array.from({ length: 50 }, (_, at) => open(`m${at}`, { summary: 'x'.repeat(1_000) })));
    world.nowMs = DAY_MS;
    await run(1);
    expect(world.sent.map(textOf).join()).toMatch(/^(?=[^]*and 40 more)[^]{1,4096}$/);
  });
});

describe('a channel that refuses', () => {
  async function refusing(seconds: number) {
    const parts = setUp([incident({ stages: QUEUED, resolvedMs: 2000 })]);
    parts.world.reply = () => Promise.resolve(FAILURE);
    await parts.run(seconds);
    return parts;
  }

  test('fails after the delay, until any member delivers', async () => {
    const { world, outbox, run } = await refusing(10);
    expect(outbox.failure(15_000)).toBeUndefined();
    await run(10);
    expect(outbox.failure(15_000)).toMatchObject({ name: 'hook', error: 'HTTP 500' });
    world.ledger = ledger({ incidents: [incident({ stages: { c: STAGE.firingSent } })] });
    await run(1);
    expect(outbox.failure(15_000)).toBeNull();
  });

  test('is still retried after its queue has expired, even if it takes only critical alerts', async () => {
    const { world, outbox, run } = await refusing(20);
    const warning = ledger({ incidents: [incident({ alert: 'channel_failing' })] });
    const stages = () =>
      withQueued(warning, [{ id: 'c', minSeverity: 'critical', needsRetry: outbox.needsRetry }], 0).incidents[0]
        ?.stages;
    expect(stages()).toEqual({});
    world.nowMs = 2 * DAY_MS;
    await run(1);
    expect([outbox.failure(15_000)?.name, stages()]).toEqual(['hook', QUEUED]);
  });

  test('stops the heartbeat only if no member has another one', () => {
    const failing = { channels: ['c'], failingChannels: [{ id: 'c', name: '', since: '', error: '' }] };
    expect(areAllChannelsFailing([{ channels: [] }])).toBe(false);
    expect(areAllChannelsFailing([{ channels: [] }, { channels: ['c'] }, failing])).toBe(true);
    expect(areAllChannelsFailing([{ channels: ['d'] }, failing])).toBe(false);
  });
});

test("a member resolves its trigger at PagerDuty, which may have arrived after another member's resolve", async () => {
  const { world, outbox, run } = setUp([incident({ id: 'a', stages: QUEUED })], 0, 'pagerduty');
  await run(1);
  world.ledger = ledger({ incidents: [incident({ id: 'a', resolvedMs: 1, stages: { c: STAGE.resolvedSent } })] });
  await run(60);
  expect(world.attempts).toEqual(['0 a firing', '1 a resolved']);
  expect(outbox.status()).toMatchObject({ queued: 0, dropped: 0 });
});
