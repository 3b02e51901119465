import type { Feature } from '../feature.ts';
import { accepted, ok } from '../reply.ts';
import { archiveCurrentWal } from './archive-wal.ts';
import { Restorer } from './restorer.ts';

export const restoreFeature: Feature<'restore', Restorer> = {
  name: 'restore',
  routes: [
    {
      method: 'GET',
      path: '/status',
      doc: 'The unfinished restore, the last one on this member, and the copy that is open for inspection.',
      handle: async (_, restorer) => ok(await restorer.status()),
    },
    {
      method: 'POST',
      path: '/plan',
      doc: 'Plan a restore without changing anything. The body has `target`: `{"kind": "time", "value": "2024-01-16T12:00:00Z"}`.',
      handle: async ({ body }, restorer) => ok(await restorer.plan(body)),
    },
    {
      method: 'POST',
      path: '/start',
      doc: 'Start a restore on this member, with the same body as for a plan. Returns a task.',
      handle: async ({ body }, restorer) => accepted(await restorer.start(body)),
    },
    {
      method: 'POST',
      path: '/resume',
      doc: 'Continue an interrupted restore. Returns a task.',
      handle: async (_, restorer) => accepted(await restorer.resume()),
    },
    {
      method: 'POST',
      path: '/undo',
      doc: 'Undo a restore. `action` must be the `undo` field of the status. Returns a task.',
      handle: async ({ body }, restorer) => accepted(await restorer.undo(body)),
    },
    {
      method: 'DELETE',
      path: '/inspection',
      doc: 'Stop and delete the copy that is open for inspection.',
      handle: async (_, restorer) => ok({ removed: await restorer.endInspection() }),
    },
    {
      method: 'POST',
      path: '/archive-wal',
      doc: "Finish the primary's current WAL segment, and wait until it is archived.",
      handle: async (_, restorer) => ok({ archived: await archiveCurrentWal(await restorer.host()) }),
    },
  ],
  start: (context) => new Restorer(context),
};
