// The client probe: logs in through each endpoint and commits, as an application does. The HA loop never reads its results.
import { HOST_ERRORS } from '../../errors/features/host.ts';
import { PROBE_ERRORS } from '../../errors/features/probe.ts';
import { Refusal } from '../../system/refusal.ts';
import type { Feature, FeatureContext, LocalMember } from '../feature.ts';
import { ok } from '../reply.ts';
import { routesOf } from '../route.ts';
import { PROBE_API } from './api.ts';
import { currentProbeStatus, reportedHistory } from './current-status.ts';
import { Duty } from './duty.ts';
import { timeText } from './history.ts';
import { probeMetrics } from './metrics.ts';
import { runProbe } from './run.ts';
import { type ProbeRun, type ProbeStatus, RUN_REQUEST, type RunRequest } from './status.ts';
import { Upkeep } from './upkeep.ts';

interface State {
  readonly context: FeatureContext<'probe'>;
  readonly member: LocalMember;
  readonly duty: Duty;
  readonly upkeep: Upkeep;
}

const DUTY_MS = 1_500;
const UPKEEP_MS = 3_000;
const DATABASES_MS = 9_000;

const route = routesOf<State>();

export const probeFeature: Feature<'probe', State> = {
  name: 'probe',
  metrics: ({ duty: { prober } }) => (prober === undefined ? [] : probeMetrics(prober)),
  start(context) {
    const { member } = context;
    if (member === undefined) throw new Refusal(PROBE_ERRORS.off({ member: context.name }));
    const duty = new Duty(context, member);
    const upkeep = new Upkeep(context, member);
    context.repeat(UPKEEP_MS, () => upkeep.review());
    context.repeat(DATABASES_MS, () => upkeep.reviewDatabases());
    context.repeat(DUTY_MS, () => duty.review());
    context.onChange(() => duty.prober?.tick());
    context.onStop(() => duty.resign());
    return { context, member, duty, upkeep };
  },
  routes: [
    route({
      ...PROBE_API.status,
      doc: 'The state of each endpoint, and the outages and unobserved times of the last 24 hours.',
      handle: (_, state) => ok(status(state)),
    }),
    route({
      ...PROBE_API.run,
      doc: "Tries every endpoint once, unless `probe` is false. With `repair`, the primary first repairs the probe's and PgBouncer's roles.",
      body: RUN_REQUEST,
      handle: async ({ body }, state) => ok(await run(body, state)),
    }),
  ],
};

function status({ context, duty }: State): ProbeStatus {
  const current = currentProbeStatus(context);
  if (current === 'off') throw new Refusal(PROBE_ERRORS.off({ member: context.name }));
  if (current === undefined)
    throw new Refusal(HOST_ERRORS.etcdUnreachable({ action: 'read', key: 'probe/state', detail: 'no connection' }));
  const last = duty.prober?.commits.last;
  const nowMs = Date.parse(context.clock.wallAt());
  const bootedMs = nowMs - context.clock.bootMs();
  return {
    ...current,
    history: reportedHistory(context.keys, duty.probedUntilMs, nowMs),
    last_commit: last && { at: timeText(bootedMs + last.atMs), latency_ms: last.latencyMs },
  };
}

/** PgBouncer's role is repaired even if the probe is off. */
async function run({ repair, probe }: RunRequest, { context, member, upkeep }: State): Promise<ProbeRun> {
  const { isEnabled } = context.settings();
  if (!isEnabled && !repair) throw new Refusal(PROBE_ERRORS.off({ member: context.name }));
  const repairs = repair ? await upkeep.repairAll() : [];
  return {
    member: context.name,
    repairs,
    endpoints: [],
    ...(isEnabled && probe && (await runProbe(context, member, repair))),
  };
}
