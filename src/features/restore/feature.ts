import { z } from 'zod';
import { RESTORE_ERRORS } from '../../errors/features/restore.ts';
import type { Feature } from '../feature.ts';
import { accepted, ok, refused } from '../reply.ts';
import { routesOf } from '../route.ts';
import { RESTORE_API } from './api.ts';
import { archiveCurrentWal } from './archive-wal.ts';
import { RESTORE_REQUEST } from './request.ts';
import { Restorer } from './restorer.ts';
import { liveReplication } from './side-effects.ts';
import { checkVersion } from './versions.ts';

const route = routesOf<Restorer>(({ detail }) => refused(409, RESTORE_ERRORS.usage({ reason: detail })));

const ASK = z.object({ ask: z.stringbool().default(false) });

export const restoreFeature: Feature<'restore', Restorer> = {
  name: 'restore',
  routes: [
    route({
      ...RESTORE_API.status,
      doc: 'The unfinished restore, the last one on this member, and the copy that is open for inspection.',
      handle: async (_, restorer) => ok(await restorer.status()),
    }),
    route({
      ...RESTORE_API.plan,
      doc: 'Plan a restore without changing anything. The body has `target`: `{"kind": "time", "value": "2024-01-16T12:00:00Z"}`.',
      body: RESTORE_REQUEST,
      handle: async ({ body }, restorer) => ok(await restorer.plan(body)),
    }),
    route({
      ...RESTORE_API.start,
      doc: 'Start a restore on this member, with the same body as for a plan. Returns a task. With `ask=true`, the task fails with `KN0244` if the target leaves a database invalid. The restore can then be resumed or undone.',
      body: RESTORE_REQUEST,
      query: ASK,
      handle: async ({ body, query, caller }, restorer) => accepted(await restorer.start(body, caller, query.ask)),
    }),
    route({
      ...RESTORE_API.resume,
      doc: 'Continue an interrupted restore. Returns a task. `ask` is as for the start.',
      query: ASK,
      handle: async ({ query, caller }, restorer) => accepted(await restorer.resume(caller, query.ask)),
    }),
    route({
      ...RESTORE_API.undo,
      doc: 'Undo a restore. `action` must be the `undo` field of the status. Returns a task.',
      body: z.object({ action: z.enum(['abort', 'switch_back']) }),
      handle: async ({ body, caller }, restorer) => accepted(await restorer.undo(body.action, caller)),
    }),
    route({
      ...RESTORE_API.endInspection,
      doc: 'Stop and delete the copy that is open for inspection.',
      handle: async (_, restorer) => ok({ removed: await restorer.endInspection() }),
    }),
    route({
      ...RESTORE_API.replication,
      doc: 'The subscriptions and logical slots on this member, for the plan of a restore.',
      handle: async (_, restorer) => ok(await liveReplication(await restorer.local())),
    }),
    route({
      ...RESTORE_API.version,
      doc: 'Whether this member could run that version of PostgreSQL, for the plan of a restore.',
      query: z.object({ major: z.string().regex(/^\d\d$/) }),
      handle: async ({ query: { major } }, restorer) => ok(await checkVersion(await restorer.local(), Number(major))),
    }),
    route({
      ...RESTORE_API.archiveWal,
      doc: "Finish the primary's current WAL segment, and wait until it is archived.",
      handle: async (_, restorer) => ok({ archived: await archiveCurrentWal(await restorer.local()) }),
    }),
  ],
  start: (context) => new Restorer(context),
};
