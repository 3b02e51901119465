import { Refusal } from '../../system/refusal.ts';
import type { Session } from '../session.ts';
import { CTL_ERRORS } from '../../errors/ctl.ts';

/** The cluster given on the command line, or the configured `scope`. */
export function namedCluster(named: string | undefined, { scope }: Session): string {
  const cluster = named ?? scope;
  if (cluster === undefined) throw new Refusal(CTL_ERRORS.noClusterName());
  return cluster;
}
