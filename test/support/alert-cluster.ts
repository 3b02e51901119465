// Waits for the notifications of a real cluster.
import { expect } from 'vitest';
import type { Notification } from '../../src/features/alerts/channels/notification.ts';
import type { AlertsStatus } from '../../src/features/alerts/status.ts';
import type { ConditionName } from '../../src/features/health/catalog.ts';
import { type TestMember, until } from './kornak-cluster.ts';
import type { HttpReceiver } from './receivers.ts';

const WITHIN_MS = 60_000;

/** `kornak.alerts` for tests. The disk threshold ignores a test machine that is nearly full. */
export function quickAlerts({ url }: HttpReceiver, more: object = {}): Record<string, unknown> {
  return {
    channels: [{ webhook: { url: `${url}/hook` } }],
    delay: 2,
    collect_interval: 1,
    disk_used_percent: 100,
    ...more,
  };
}

/** Waits for a notification of this alert that arrives from now on. */
export function nextFiring(http: HttpReceiver, alert: ConditionName, member?: TestMember): Promise<Notification> {
  const known = new Set(http.notifications().map(({ id }) => id));
  const matches = (each: Notification): boolean =>
    each.alert === alert && !known.has(each.id) && each.member === (member?.name ?? null);
  return until(`${alert} fires`, () => http.notifications().find(matches), WITHIN_MS);
}

export async function expectResolved(http: HttpReceiver, { id, alert }: Notification): Promise<void> {
  const ofAlert = () => http.notifications().filter((each) => each.id === id);
  await until(`${alert} is resolved`, () => ofAlert().some(({ status }) => status === 'resolved'), WITHIN_MS);
  expect(ofAlert()[0]?.status).toBe('firing');
}

export async function alertsStatus(member: TestMember): Promise<AlertsStatus> {
  return (await member.api('/kornak/alerts/status')).json as unknown as AlertsStatus;
}

/** Waits until no alert is firing, pending or waiting for delivery. A member knows only its own pending alerts. */
export async function quiet(...members: readonly TestMember[]): Promise<void> {
  await until(
    'no alert is active',
    async () => {
      const statuses = await Promise.all(members.map(alertsStatus));
      for (const { alerts, pending } of statuses)
        if (alerts.length + pending.length > 0) throw new Error(JSON.stringify({ alerts, pending }));
      return statuses.flatMap(({ channels }) => channels).every(({ queued }) => queued === 0);
    },
    WITHIN_MS,
  );
}
