// Major upgrades of PostgreSQL: the routes.
import { z } from 'zod';
import { UPGRADE_ERRORS } from '../../errors/features/upgrade.ts';
import { Refusal } from '../../system/refusal.ts';
import type { Feature, FeatureRoute } from '../feature.ts';
import { accepted, ok, refused } from '../reply.ts';
import { routesOf } from '../route.ts';
import { UPGRADE_API } from './api.ts';
import { cleanupNotes } from './data/debian.ts';
import { MEMBER_STEP, PART_NAME, STEP_OF, UPGRADE_REQUEST } from './protocol.ts';
import { FOLLOW_SOURCE, SOURCE_STEP } from './standby/api.ts';
import { followSource } from './standby/follow-source.ts';
import { Upgrader } from './upgrader.ts';

const route = routesOf<Upgrader>(({ detail }) => refused(400, UPGRADE_ERRORS.usage({ reason: detail })));

function actionRoute(action: 'resume' | 'undo' | 'finish', doc: string): FeatureRoute<Upgrader> {
  return route({
    ...UPGRADE_API[action],
    doc: `${doc} Returns a task.`,
    body: STEP_OF,
    handle: async ({ body: { parent }, caller }, upgrader) =>
      accepted(await upgrader[action]({ parent, requestedBy: caller })),
  });
}

export const upgradeFeature: Feature<'upgrade', Upgrader> = {
  name: 'upgrade',
  isUrgent: true,
  routes: [
    route({
      ...UPGRADE_API.status,
      doc: "This member's part in a major upgrade, and the task that it is running.",
      handle: async (_, upgrader) => ok(await upgrader.status()),
    }),
    route({
      ...UPGRADE_API.cleanup,
      doc: 'What an operator must do on this member before the old version is removed.',
      handle: async (_, { local }) => ok({ notes: await cleanupNotes(local) }),
    }),
    route({
      ...UPGRADE_API.plan,
      doc: 'On the primary: check every member for an upgrade to the version `to`. Returns a task, whose result is the plan.',
      body: UPGRADE_REQUEST.extend({ rehearse: z.boolean().optional() }),
      handle: async ({ body, caller }, upgrader) =>
        accepted(await upgrader.plan(body, { parent: body.parent, requestedBy: caller })),
    }),
    route({
      ...UPGRADE_API.start,
      doc: 'On the primary: check again, and upgrade the cluster. Returns a task. `confirmed` lists the accepted costs, separated by commas: `clone:MEMBER`, `disconnect` and `reindex`, or `none`. With it, the task fails with `KN2294` if the plan has another.',
      body: UPGRADE_REQUEST,
      query: z.object({ confirmed: z.string().optional() }),
      handle: async ({ body, query, caller }, upgrader) =>
        accepted(await upgrader.upgrade(body, { parent: body.parent, requestedBy: caller }, query.confirmed)),
    }),
    actionRoute('resume', 'On the primary: run the steps that follow the start of the new version.'),
    actionRoute('undo', 'On the kept member: return to the old version, and discard every commit since the upgrade.'),
    actionRoute('finish', 'On the primary: remove the old files on every member.'),
    route({
      ...UPGRADE_API.step,
      doc: 'For the primary: run one step on this member. The response has no `result` while the step is running.',
      body: MEMBER_STEP,
      handle: async ({ body }, { participant }) => ok({ result: await participant.answer(body) }),
    }),
    route({
      ...UPGRADE_API.part,
      doc: 'For a replica: an encrypted part of the upgraded files.',
      query: z.object({ name: z.string().regex(PART_NAME) }),
      handle: async ({ query: { name } }, upgrader) => ok({ data: await upgrader.part(name) }),
    }),
    route({
      ...FOLLOW_SOURCE,
      doc: 'In a standby cluster: one step of cloning it again from its source, which now runs the version `to`.',
      body: SOURCE_STEP,
      handle: async ({ body }, { local }) => ok(await followSource(local, body)),
    }),
  ],
  start(context) {
    if (context.member === undefined)
      throw new Refusal(UPGRADE_ERRORS.usage({ reason: `${context.name} has no PostgreSQL` }));
    return new Upgrader(context, context.member);
  },
};
