import { MONITOR_ERRORS } from '../../errors/features/monitor.ts';
import { KornakError } from '../../errors/kornak-error.ts';
import type { Feature, FeatureContext, LocalMember } from '../feature.ts';
import { ok } from '../reply.ts';
import { collectMemberFacts } from './facts/collect.ts';

type Context = FeatureContext<'monitor'>;

/** It does nothing between requests. */
export const monitorFeature: Feature<'monitor', Context> = {
  name: 'monitor',
  start: (context) => context,
  routes: [
    {
      method: 'GET',
      path: '/status',
      doc: "This member's disks, certificates, replication, slots and WAL archiver.",
      handle: async (_, context) => ok(await collectMemberFacts(memberOf(context))),
    },
  ],
};

function memberOf({ member }: Context): LocalMember {
  if (member === undefined) throw new KornakError(MONITOR_ERRORS.noLocalMember());
  return member;
}
