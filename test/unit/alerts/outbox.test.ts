import { expect, test } from 'vitest';
import type { Attempt } from '../../../src/features/alerts/channels/attempt.ts';
import { Outbox } from '../../../src/features/alerts/channels/outbox.ts';
import { type Incident, STAGE } from '../../../src/features/alerts/ledger/ledger.ts';
import { incident, ledger } from '../../support/alert-builders.ts';

const QUEUED = { c: STAGE.queued };
const FAILURE: Attempt = { isDelivered: false, error: 'HTTP 500' };

function setUp(incidents: readonly Incident[], position = 0) {
  const world = {
    nowMs: 0,
    ledger: ledger({ incidents }),
    attempts: [] as string[],
    logged: [] as string[],
    reply: (): Promise<Attempt> => Promise.resolve({ isDelivered: true, error: undefined }),
  };
  const outbox = new Outbox(
    {
      id: 'c',
      name: 'hook',
      type: 'webhook',
      target: '',
      minSeverity: 'info',
      send({ id, status }) {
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
      position: () => position,
    },
  );
  const run = async (seconds: number): Promise<void> => {
    for (let second = 0; second < seconds; second += 1) {
      outbox.flush();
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
