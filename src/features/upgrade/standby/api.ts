// The route with which a standby cluster follows its source to another major version.
import { z } from 'zod';
import { endpointsOf } from '../../../client/endpoint.ts';
import { UPGRADE_REQUEST } from '../protocol.ts';

/** check: changes nothing. prepare: records the programs. commit: replaces the cluster's data. */
export const SOURCE_STEP = UPGRADE_REQUEST.pick({ to: true, bin_dir: true }).extend({
  step: z.enum(['check', 'prepare', 'commit']),
});
export type SourceStep = z.infer<typeof SOURCE_STEP>;

export const FOLLOW_SOURCE = endpointsOf('upgrade').endpoint('POST', '/source', z.object({ system_id: z.string() }));
