import { randomBytes } from 'node:crypto';
import { z } from 'zod';
import { ALERTS_ERRORS } from '../../errors/features/alerts.ts';
import { deadlineIn, pause } from '../../system/deadline.ts';
import { type Feature, JITTER_MS, type RouteRequest } from '../feature.ts';
import { missingMembers } from '../health/topology.ts';
import { ok, refused, type Reply } from '../reply.ts';
import { routesOf } from '../route.ts';
import { proxyMetrics } from '../routing/cluster-metrics.ts';
import { Alerting } from './alerting.ts';
import { ALERTS_API } from './api.ts';
import { testNotification } from './channels/notification.ts';
import { metricsOf, silenceStatus, statusOf } from './current-status.ts';
import { LedgerFile } from './ledger/ledger-file.ts';
import { withoutMember } from './ledger/roster.ts';
import { requestedSilence, SILENCE_REQUEST, type ValidSilence, withSilenceEnded } from './ledger/silences.ts';
import { currentView } from './observer.ts';
import type { Report } from './report.ts';
import type { AlertsStatus, SilenceStatus, TestResponse } from './status.ts';

const CALM_INTERVAL_MS = 2_000;
const BUSY_INTERVAL_MS = 750;
/** Readings are repeated this often while an alert is pending, so that a single one does not fire it. */
const CONFIRM_MS = 5_000;
/** Requests reuse readings of this age, so that frequent polling costs little. */
const FRESH_MS = 2_000;

const route = routesOf<Alerting>();
const silenceRoute = routesOf<Alerting>(({ message }) =>
  refused(400, ALERTS_ERRORS.invalidSilence({ detail: message })),
);

export const alertsFeature: Feature<'alerts', Alerting> = {
  name: 'alerts',
  metrics: (alerting) => [...metricsOf(alerting), ...proxyMetrics(alerting.context.keysOf('routing'))],
  async start(context) {
    const file = new LedgerFile(context.dir, context.log);
    await file.load();
    const alerting = new Alerting(context, file);
    context.repeat(CALM_INTERVAL_MS, async () => {
      do {
        if (context.isQuiet()) return;
        const { collectIntervalMs } = context.settings();
        void alerting.collector.refresh(
          Math.min(collectIntervalMs, alerting.pending.length > 0 ? CONFIRM_MS : Infinity) - JITTER_MS,
        );
        await alerting.evaluate();
        if (alerting.isCalm) return;
        await pause(BUSY_INTERVAL_MS, deadlineIn(context.clock, BUSY_INTERVAL_MS, context.signal));
      } while (!context.signal.aborted);
    });
    context.onStop(() => file.save());
    return alerting;
  },
  routes: [
    route({ ...ALERTS_API.status, doc: 'Active alerts, silences and the state of the channels.', handle: status }),
    route({
      ...ALERTS_API.report,
      doc: 'The alert state that members exchange. Internal.',
      query: z.object({ pull: z.string().optional(), fresh: z.string().optional() }),
      handle: ({ query }, alerting) => report(query.pull, query.fresh === 'true', alerting),
    }),
    route({
      ...ALERTS_API.test,
      doc: 'Sends a test notification to every channel, or to `channel`.',
      body: z.object({ channel: z.string().nullish() }),
      handle: ({ body }, alerting) => test(body.channel || undefined, alerting),
    }),
    silenceRoute({
      ...ALERTS_API.silence,
      doc: 'Silences `alert` for `seconds`.',
      body: SILENCE_REQUEST,
      handle: ({ body }, alerting) => silence(body, alerting),
    }),
    route({ ...ALERTS_API.endSilence, doc: 'Ends a silence.', handle: endSilence }),
    route({
      ...ALERTS_API.forget,
      doc: 'Stops expecting the removed `member` to return.',
      body: z.object({ member: z.string() }),
      handle: ({ body }, alerting) => forget(body.member, alerting),
    }),
    route({
      ...ALERTS_API.retry,
      doc: 'Lets the background work with this `id` run again after it has crashed a server.',
      body: z.object({ id: z.string() }),
      async handle({ body: { id } }, { context }) {
        const work = await context.member?.breaker.retry(id);
        if (work === undefined) return refused(404, ALERTS_ERRORS.noSuchWork({ id }));
        context.publish({ kind: 'work.retried', text: `${work.work} is no longer suspended` });
        return ok(work);
      },
    }),
  ],
};

async function status(_: unknown, alerting: Alerting): Promise<Reply<AlertsStatus>> {
  await alerting.catchUp(FRESH_MS);
  return ok(statusOf(alerting));
}

async function report(pull: string | undefined, isFresh: boolean, alerting: Alerting): Promise<Reply<Report>> {
  if (isFresh) {
    alerting.collector.startup.expire();
    await Promise.all([alerting.firstRound(), alerting.collector.refresh(FRESH_MS)]);
  }
  if (pull !== undefined) await alerting.pull(pull);
  return ok(alerting.report());
}

async function test(channel: string | undefined, alerting: Alerting): Promise<Reply<TestResponse>> {
  const outboxes = alerting.outboxes.filter((outbox) => channel === undefined || outbox.channel.name === channel);
  if (channel !== undefined && outboxes.length === 0) return refused(404, ALERTS_ERRORS.noSuchChannel({ channel }));
  const notification = testNotification(newId(), alerting.context.clock.wallAt(), alerting.sender);
  const results = await Promise.all(outboxes.map((outbox) => outbox.test(notification)));
  return ok({ results });
}

async function silence(body: ValidSilence, alerting: Alerting): Promise<Reply<SilenceStatus>> {
  await alerting.catchUp(FRESH_MS);
  const created = requestedSilence(body, alerting.ledger, newId().slice(0, 8), alerting.wallMs);
  if (created.kind === 'failed') return refused(400, ALERTS_ERRORS.invalidSilence({ detail: created.why }));
  await alerting.commit({ ...alerting.ledger, silences: [...alerting.ledger.silences, created.value] });
  return { status: 201, body: silenceStatus(created.value) };
}

async function endSilence(
  { params: { id = '' } }: Pick<RouteRequest, 'params'>,
  alerting: Alerting,
): Promise<Reply<{ id: string }>> {
  await alerting.catchUp(0);
  const found = alerting.ledger.silences.find((each) => each.id === id && each.endsMs > alerting.wallMs);
  if (found === undefined) return refused(404, ALERTS_ERRORS.noSuchSilence({ id }));
  await alerting.commit(withSilenceEnded(alerting.ledger, id));
  return ok({ id });
}

async function forget(name: string, alerting: Alerting): Promise<Reply<{ member: string }>> {
  await alerting.catchUp(0);
  const view = currentView(alerting.context);
  const refusal = (detail: string): Reply<never> => refused(409, ALERTS_ERRORS.cannotForget({ name, detail }));
  if (view === undefined) return refusal('etcd is unreachable');
  if (view.members.some((member) => member.name === name && member.data.state === 'running'))
    return refusal('etcd still lists it as running');
  const isKnown = alerting.ledger.roster.some((member) => member.name === name);
  if (!isKnown && !missingMembers(view, alerting.ledger.roster, [name]).includes(name))
    return refusal('no member has that name');
  await alerting.commit(withoutMember(alerting.ledger, name, alerting.wallMs));
  return ok({ member: name });
}

function newId(): string {
  return randomBytes(8).toString('hex');
}
