import { z } from 'zod';
import { MONITOR_ERRORS } from '../../errors/features/monitor.ts';
import { KornakError } from '../../errors/kornak-error.ts';
import type { Feature, FeatureContext, LocalMember } from '../feature.ts';
import { ok } from '../reply.ts';
import { routesOf } from '../route.ts';
import { advise } from './advice/advise.ts';
import { observeMembers } from './advice/observe.ts';
import { readUsage } from './advice/usage.ts';
import { Analyzer } from './analyze/analyzer.ts';
import { TABLES_API } from './api.ts';

type Context = FeatureContext<'tables'>;

const CHECK_MS = 5_000;
const SAMPLE_MS = 1_000;
const USAGE_QUERY = z.object({ database: z.string().optional() });
const ADVICE_QUERY = USAGE_QUERY.extend({
  unused_seconds: z.coerce
    .number()
    .positive()
    .default(7 * 86_400),
  limit: z.coerce.number().int().positive().default(20),
});

const route = routesOf<Context>();

function localMember({ member }: Context): LocalMember {
  if (member === undefined) throw new KornakError(MONITOR_ERRORS.noLocalMember());
  return member;
}

export const tablesFeature: Feature<'tables', Context> = {
  name: 'tables',
  routes: [
    route({
      ...TABLES_API.advice,
      doc: 'Missing, duplicate and unused indexes and dead space, judged from all members. Parameters: database, unused_seconds, limit.',
      query: ADVICE_QUERY,
      async handle({ query: { database, unused_seconds: unusedSeconds, limit } }, context) {
        const observations = await observeMembers(context, localMember(context), database);
        return ok({
          view: 'advice' as const,
          taken_at: new Date().toISOString(),
          members: observations.usages.map(({ member }) => member),
          ...advise(observations, { unusedSeconds, limit }),
        });
      },
    }),
    route({
      ...TABLES_API.usage,
      doc: "This member's counters behind the advice. Parameter: database.",
      query: USAGE_QUERY,
      handle: async ({ query }, context) => ok(await readUsage(localMember(context), context.name, query.database)),
    }),
  ],
  start(context) {
    if (context.member === undefined) return context;
    const analyzer = new Analyzer(context, context.member);
    let running = Promise.resolve();
    context.repeat(CHECK_MS, () => (running = analyzer.run()));
    context.repeat(SAMPLE_MS, () => analyzer.watchDisk());
    // A pass ends its session in the server before it returns.
    context.onStop(() => running);
    return context;
  },
};
