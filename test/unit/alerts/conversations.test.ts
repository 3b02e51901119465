import { expect, test } from 'vitest';
import type { Channel } from '../../../src/features/alerts/channels/channel.ts';
import { textOf } from '../../../src/features/alerts/channels/notification.ts';
import { Outbox } from '../../../src/features/alerts/channels/outbox.ts';
import { mergeLedgers, STAGE } from '../../../src/features/alerts/ledger/ledger.ts';
import type { ConditionName } from '../../../src/features/health/catalog.ts';
import { incident, ledger } from '../../support/alert-builders.ts';

/** The seconds at which an alert fires and resolves. */
type Story = readonly (readonly [alert: ConditionName, member: string, from: number, to?: number])[];

/** Two members share the ledger. The first can send only until `failsFrom`. */
async function messagesOf(story: Story, { isWebhook = false, failsFrom = Infinity, summary = 'x' } = {}) {
  const world = { second: 0, ledger: ledger(), sent: [] as string[] };
  const outboxes = [0, 1].map((position) => {
    const send: Channel['send'] = (notification) => {
      const isDelivered = position > 0 || world.second < failsFrom;
      if (isDelivered) world.sent.push(`${world.second} ${textOf(notification)}`);
      return Promise.resolve({ isDelivered, error: isDelivered ? undefined : 'HTTP 500' });
    };
    const bootMs = () => 1000 * world.second;
    return new Outbox(
      { id: 'c', name: 'chat', type: isWebhook ? 'webhook' : 'slack', target: '', minSeverity: 'info', send },
      {
        clock: { bootMs, wallAt: () => new Date(bootMs()).toISOString(), after: () => () => undefined },
        log: { log: () => undefined },
        ledger: () => world.ledger,
        update: (changed) => void (world.ledger = changed),
        sender: () => ({ scope: 'main', name: 'b', runbookUrl: undefined }),
        findings: () => [{ alert: 'etcd_member_down', member: '', summary, causes: ['member_down/a'] }],
        amend: (notification) => notification,
        delayMs: () => 15_000,
        position: () => position,
      },
    );
  });
  for (; world.second < 1_500; world.second += 5) {
    const incidents = story.flatMap(([alert, member, from, to = Infinity], at) => {
      const times = { startedMs: 1000 * from, resolvedMs: to <= world.second ? 1000 * to : undefined };
      const fields = { id: `i${at}`, sequence: at + 1, alert, member, summary, stages: { c: STAGE.queued } };
      return from <= world.second ? [incident({ ...fields, ...times })] : [];
    });
    world.ledger = mergeLedgers(world.ledger, ledger({ incidents }));
    for (const outbox of outboxes) outbox.flush({ askedMs: Infinity, sending: [] });
    await new Promise(setImmediate);
  }
  expect(outboxes.map((outbox) => outbox.status())).toMatchObject(outboxes.map(() => ({ queued: 0, dropped: 0 })));
  return { texts: world.sent, subjects: world.sent.map((text) => text.split('\n')[0]) };
}

const LOST_PRIMARY: Story = [
  ['no_primary', '', 5, 10],
  ['failover', '', 15, 615],
  ['endpoint_failing', '', 25, 200],
  ['etcd_member_down', '', 40, 830],
  ['member_down', 'a', 45, 820],
  ['proxy_offline', 'a', 50, 800],
  ['replica_lagging', 'a', 835, 860],
];

test('a lost primary is four messages for people, and each alert for a program', async () => {
  const { subjects, texts } = await messagesOf(LOST_PRIMARY);
  expect(subjects).toEqual([
    '5 [CRITICAL] main: no primary',
    '45 [WARNING] main: member down (a), failover happened, and 2 more; resolved: no primary',
    expect.stringMatching(/^110 \[WARNING] main: proxy/),
    expect.stringMatching(/^895 \[RESOLVED] main: member down \(a\), and 4 more$/),
  ]);
  expect(texts[1]).toContain('Consequences:\n- WARNING etcd_member_down: x\n');
  expect(texts[1]).toContain('Events:\n- INFO failover: x\nResolved:\n- CRITICAL no_primary, was: x\n');
  expect((await messagesOf(LOST_PRIMARY, { isWebhook: true })).texts).toHaveLength(2 * LOST_PRIMARY.length);
});

test('another member continues the conversation', async () => {
  const { subjects } = await messagesOf(LOST_PRIMARY, { failsFrom: 50 });
  expect(subjects.map((subject = '') => Number.parseInt(subject, 10))).toEqual([5, 45, 120, 905]);
});

test.each<[string, Story, readonly RegExp[]]>([
  [
    'a critical alert never waits, and takes the waiting ones along',
    [
      ['postgres_crashed', 'a', 0, 600],
      ['no_primary', '', 5],
      ['disk_full', 'b', 10],
    ],
    [/^5 \[CRITICAL] main: no primary, and 1 more$/, /^10 \[CRITICAL] main: disk/],
  ],
  [
    'an old warning does not delay the end of another',
    [
      ['certificate_expiring', 'a', 0],
      ['member_down', 'b', 300, 400],
    ],
    [/^30 \[WARNING]/, /^330 \[WARNING]/, /^460 \[RESOLVED] main: member down \(b\)$/],
  ],
  [
    'an end is reported even if the rest stays open',
    [
      ['certificate_expiring', 'a', 0],
      ['member_down', 'b', 10, 100],
    ],
    [/^30 \[WARNING]/, /^1000 \[RESOLVED] main: member down \(b\); 1 still open$/],
  ],
  [
    'a lost member leads the warnings whose cause is no longer known',
    [
      ['member_down', 'b', 0],
      ['etcd_member_down', '', 15],
    ],
    [/^30 \[WARNING] main: member down \(b\), and 1 more$/],
  ],
  ['a failover alone is sent after 30 s', [['failover', '', 60, 660]], [/^90 \[INFO] main: failover happened$/]],
  [
    'a failover within a conversation is sent as quickly, and not as "resolved"',
    [
      ['member_down', 'b', 0, 55],
      ['failover', '', 60, 660],
    ],
    [/^30 \[WARNING]/, /^90 \[INFO] main: failover happened$/],
  ],
  [
    'a failover is not "resolved" if its alert has expired before it is sent',
    [['failover', '', 60, 70]],
    [/^90 \[INFO] main: failover happened$/],
  ],
  [
    'new alerts cannot put off an update for ever',
    Array.from({ length: 6 }, (_, at) => ['member_down', `m${at}`, 50 * at]),
    [/^30 /, /^230 /, /^310 /],
  ],
])('%s', async (_, story, expected) => {
  expect((await messagesOf(story)).subjects).toEqual(expected.map((each): unknown => expect.stringMatching(each)));
});

test("a flood fits Telegram's limit, and no alert is left out", async () => {
  const story: Story = Array.from({ length: 30 }, (_, at) => ['disk_full', `member${at}`, 0]);
  const { texts } = await messagesOf(story, { summary: 'x'.repeat(1_000) });
  expect(texts.map(({ length }) => length < 4_096)).toEqual([true, true]);
  for (const [, member] of story) expect(texts.join()).toContain(`(${member})`);
});

test('a second critical alert is in the subject, and keeps its summary and its hint among many warnings', async () => {
  const warnings: Story = Array.from({ length: 10 }, (_, at) => ['member_down', `m${at}`, 0]);
  const summary = `${'x'.repeat(500)} end`;
  const { subjects, texts } = await messagesOf([...warnings, ['no_primary', '', 0], ['disk_full', 'a', 0]], {
    summary,
  });
  expect(subjects[0]).toMatch(/no primary, disk.*, and 10 more$/);
  expect(texts[0]).toMatch(/disk_full \(a\): x+ end\n *Hint: /);
});
