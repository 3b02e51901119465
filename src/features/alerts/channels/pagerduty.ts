// Events for PagerDuty's Events API v2. An alert's id is the key of its incident, so the members' events for it have one effect.
import { setTimeout as sleep } from 'node:timers/promises';
import { plainSummary } from '../ledger/transitions.ts';
import type { Attempt } from './attempt.ts';
import { type Notification, subjectOf } from './notification.ts';

/** The API takes 1024 characters, which this stays below however they are counted. */
const SUMMARY_LENGTH_MAX = 250;
/** What PagerDuty recommends after its rate limit of about 120 events a minute. Its answer names no time. */
const RATE_LIMIT_MS = 30_000;
const CLOSING = { tries: 3, timeoutMs: 2_000, pauseMs: 500 };

export function pagerDutyEvent(notification: Notification, routingKey: string): object {
  // A reminder repeats its most urgent alert. That opens a new incident only if someone has resolved it too early.
  const shown = notification.alerts?.[0] ?? notification;
  const { id, status, alert, severity, cluster, member, summary, hint, runbook, started_at: start } = shown;
  // The tests of all members share one incident, and the next test resolves one that was left open.
  const key = {
    routing_key: routingKey,
    dedup_key: `kornak-${alert === 'test' ? `test-${cluster.slice(0, 60)}` : id}`,
  };
  if (status === 'resolved') return { ...key, event_action: 'resolve' };
  return {
    ...key,
    event_action: 'trigger',
    client: 'Kornak',
    payload: {
      summary: plainSummary(`${subjectOf(shown)}: ${summary}`, SUMMARY_LENGTH_MAX),
      source: member ?? cluster,
      severity,
      timestamp: start,
      component: 'postgresql',
      group: cluster,
      class: alert,
      custom_details: { summary, hint, runbook, sent_by: shown.sent_by },
    },
    ...(/^https?:\/\//.test(runbook) && { links: [{ href: runbook, text: 'Runbook' }] }),
  };
}

/** Adds the service's rules to `send`, and resolves the incident of a test at once. */
export async function sendToPagerDuty(
  notification: Notification,
  send: (notification: Notification, timeoutMs?: number) => Promise<Attempt>,
): Promise<Attempt> {
  const result = await send(notification);
  if (notification.status === 'test' && (result.isDelivered || result.mayHaveArrived === true)) {
    const error = await resolveTest(() => send({ ...notification, status: 'resolved' }, CLOSING.timeoutMs));
    if (error !== undefined)
      return {
        isDelivered: false,
        error: `the test's incident may still be open; resolve it, or repeat the test: ${error}`,
      };
  }
  if (result.isDelivered) return result;
  // A copy of an event does no harm, so the next attempt need not wait for fear of one.
  return {
    ...result,
    mayHaveArrived: false,
    retryAfterMs: result.retryAfterMs ?? (result.status === 429 ? RATE_LIMIT_MS : undefined),
  };
}

/** Returns the last error if every attempt has failed. */
async function resolveTest(send: () => Promise<Attempt>): Promise<string | undefined> {
  for (let tries = 1; ; tries += 1) {
    const { error } = await send();
    if (error === undefined || tries === CLOSING.tries) return error;
    await sleep(CLOSING.pauseMs);
  }
}
