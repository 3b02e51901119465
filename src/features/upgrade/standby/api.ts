// The route with which a standby cluster follows its source to another major version.
import { z } from 'zod';
import { endpointsOf, type Shape } from '../../../client/endpoint.ts';
import { UPGRADE_REQUEST } from '../protocol.ts';

/** check: changes nothing. prepare: records the programs. commit: replaces the cluster's data. */
export const SOURCE_STEP = UPGRADE_REQUEST.pick({ to: true, bin_dir: true }).extend({
  step: z.enum(['check', 'prepare', 'commit']),
  /** The source's, from the check. */
  system_id: z.string().optional(),
});
export type SourceStep = z.infer<typeof SOURCE_STEP>;

const SOURCE_REPORT = z.object({ system_id: z.string(), warnings: z.array(z.string()) });
export type SourceReport = Shape<typeof SOURCE_REPORT>;

export const FOLLOW_SOURCE = endpointsOf('upgrade').endpoint('POST', '/source', SOURCE_REPORT);
