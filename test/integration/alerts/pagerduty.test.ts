// The PagerDuty channel against a local server that keeps incidents as the Events API's documentation describes.
import { expect, onTestFinished, test } from 'vitest';
import { channelOf } from '../../../src/features/alerts/channels/channel.ts';
import {
  notificationOf,
  reminderNotification,
  testNotification,
} from '../../../src/features/alerts/channels/notification.ts';
import { PROCESS_CLOCK } from '../../../src/system/process-clock.ts';
import { alertSettings, incident } from '../../support/alert-builders.ts';
import { ROUTING_KEY, startPagerDuty } from '../../support/pagerduty.ts';

const sender = (name: string) => ({ scope: 'main', name, runbookUrl: 'https://example.com/runbook' });
const OUTAGE = incident({ id: 'abc', alert: 'no_primary', member: '', summary: '😀'.repeat(1_000) });
const FIRING = notificationOf({ status: 'firing', incident: OUTAGE }, sender('pg1'));
const TEST = testNotification('t1', '2026-05-01T03:00:00.000Z', sender('pg1'));

async function setUp(routingKey = ROUTING_KEY, more: object = {}) {
  const service = await startPagerDuty();
  onTestFinished(() => service.receiver.close());
  const [settings] = alertSettings({
    channels: [{ pagerduty: { routing_key: routingKey, url: service.url }, ...more }],
  }).channels;
  if (settings === undefined) throw new Error('no channel');
  return { service, channel: channelOf(settings, PROCESS_CLOCK) };
}

test('it takes only critical alerts, unless min_severity says otherwise', async () => {
  expect((await setUp()).channel.minSeverity).toBe('critical');
  expect((await setUp(ROUTING_KEY, { min_severity: 'info' })).channel.minSeverity).toBe('info');
});

test("two members' reports and a reminder are one incident, which a third member resolves", async () => {
  const { service, channel } = await setUp();
  await channel.send(FIRING);
  await channel.send(notificationOf({ status: 'firing', incident: OUTAGE }, sender('pg2')));
  await channel.send(reminderNotification({ status: 'reminder', id: 'day2', incidents: [OUTAGE] }, [], sender('pg2')));
  expect(service.incidents).toMatchObject([
    { isOpen: true, triggers: 3, payload: { severity: 'critical', source: 'main', class: 'no_primary' } },
  ]);
  await channel.send(notificationOf({ status: 'resolved', incident: OUTAGE }, sender('pg3')));
  expect(service.incidents).toMatchObject([{ isOpen: false }]);
});

test('a test leaves no incident open, even if its trigger gets no answer and its first resolve fails', async () => {
  const { service, channel } = await setUp(ROUTING_KEY, { timeout: 1 });
  expect(await channel.send(TEST)).toEqual({ isDelivered: true, error: undefined });
  service.faults.push('silence', 500);
  expect((await channel.send(TEST)).error).toContain('no answer');
  expect(service.incidents).toMatchObject([{ isOpen: false }, { isOpen: false }]);
});

test('a test that cannot resolve its incident says so, and the next one resolves it', async () => {
  const { service, channel } = await setUp();
  service.faults.push('none', 500, 500, 500);
  expect((await channel.send(TEST)).error).toContain('may still be open');
  await channel.send({ ...TEST, id: 't2' });
  expect(service.incidents).toMatchObject([{ isOpen: false }]);
});

test('a rate limit pauses the channel, and a timeout does not delay the next attempt', async () => {
  const { service, channel } = await setUp(ROUTING_KEY, { timeout: 1 });
  service.faults.push(429, 'silence');
  expect(await channel.send(FIRING)).toMatchObject({ isDelivered: false, retryAfterMs: 30_000 });
  expect(await channel.send(FIRING)).toMatchObject({
    isDelivered: false,
    mayHaveArrived: false,
    retryAfterMs: undefined,
  });
});

test('a refused key is reported, but not shown', async () => {
  const { error } = await (await setUp('mistyped-key')).channel.send(FIRING);
  expect(error).toMatch(/HTTP 400.*invalid event/);
  expect(error).not.toContain('mistyped-key');
});
