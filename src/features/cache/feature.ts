// Keeps the likely successor's cache warm, and prepares the members for a planned stop of the primary.
import { z } from 'zod';
import { PREPARATION_API, PREPARATION_STEP, type PreparationStep } from '../../client/operations/preparation-api.ts';
import { sizeText } from '../../core/model/units.ts';
import { MONITOR_ERRORS } from '../../errors/features/monitor.ts';
import { KornakError } from '../../errors/kornak-error.ts';
import type { Feature } from '../feature.ts';
import { metric } from '../metrics.ts';
import { ok } from '../reply.ts';
import { routesOf } from '../route.ts';
import { CACHE_API } from './api.ts';
import { AttendedStep } from './attended-step.ts';
import { Checkpoints } from './checkpoints.ts';
import { Lister } from './lister.ts';
import { checkpointsOnSchedule } from './scheduled-stop.ts';
import { Warmer } from './warmer.ts';

interface Parts {
  readonly lister: Lister;
  readonly warmer: Warmer;
  readonly steps: Readonly<Record<PreparationStep, AttendedStep>>;
}

/** Undefined on a machine without an agent. */
type State = Parts | undefined;

const REVIEW_MS = 5_000;
const STEP_QUERY = z.object({ step: PREPARATION_STEP });
const BUFFERS_QUERY = z.object({
  known: z.string().optional(),
  offset: z.coerce.number().int().min(0).default(0),
  urgent: z.stringbool().default(false),
});

const route = routesOf<State>();

function partsOf(state: State): Parts {
  if (state === undefined) throw new KornakError(MONITOR_ERRORS.noLocalMember());
  return state;
}

export const cacheFeature: Feature<'cache', State> = {
  name: 'cache',
  routes: [
    route({
      ...CACHE_API.status,
      doc: "How much of the primary's cache this member has read.",
      handle: (_, state) => ok(partsOf(state).warmer.status()),
    }),
    route({
      ...CACHE_API.buffers,
      doc: "The pages in the primary's shared buffers, for its replicas. Parameters: known, offset, urgent.",
      query: BUFFERS_QUERY,
      handle: async ({ query }, state) => ok(await partsOf(state).lister.answer(query)),
    }),
    route({
      ...PREPARATION_API.start,
      doc: 'Starts `warming` on a replica, or `checkpoints` on the primary, before a planned stop.',
      query: STEP_QUERY,
      handle: async ({ query }, state) => ok(await partsOf(state).steps[query.step].start()),
    }),
    route({
      ...PREPARATION_API.follow,
      doc: 'Waits up to 2 s for that step, and reports its progress. The step stops after 30 s without this request.',
      query: STEP_QUERY,
      handle: async ({ query }, state) => ok(await partsOf(state).steps[query.step].follow()),
    }),
  ],
  metrics(state) {
    const status = state?.warmer.status();
    if (status === undefined || status.state === 'off') return [];
    return [
      metric('kornak_cache_wanted_bytes', [{ value: status.wanted_bytes }]),
      metric('kornak_cache_read_bytes', [{ value: status.read_bytes }]),
    ];
  },
  start(context) {
    const { member } = context;
    if (member === undefined) return undefined;
    const warmer = new Warmer(context, member);
    const checkpoints = new Checkpoints(context, member);
    const steps = {
      warming: new AttendedStep(context, {
        run: (signal) => warmer.warmNow(signal),
        progress() {
          const { read_bytes: read, wanted_bytes: wanted } = warmer.status();
          return read >= wanted
            ? {}
            : { progress: `${sizeText(read)} of ${sizeText(wanted)}`, fraction: read / wanted };
        },
      }),
      checkpoints: new AttendedStep(context, {
        run: (signal) => checkpoints.run(signal),
        progress: () => ({ progress: checkpoints.progress }),
      }),
    };
    context.repeat(REVIEW_MS, () => warmer.review());
    context.repeat(REVIEW_MS, checkpointsOnSchedule(context, steps.checkpoints));
    return { lister: new Lister(context, member), warmer, steps };
  },
};
