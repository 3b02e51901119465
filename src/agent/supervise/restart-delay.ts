import { backOffMs } from '../../core/model/back-off.ts';

const stepMs = 100;
const delayMsMax = 30_000;
/** A crash after this much uptime does not count as a startup failure. */
export const steadyMs = 60_000;

/**
 * The delay before a crashed agent is restarted. The first restart is immediate, to stay within the leader lease. `crashes`
 * counts the consecutive crashes since the agent last ran for `steadyMs`.
 */
export function restartDelayMs(crashes: number): number {
  return backOffMs(crashes - 1, stepMs, delayMsMax);
}
