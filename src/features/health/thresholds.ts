// The limits that doctor and the alerts share, so that both report a problem at the same point.
import type { FeatureSettings } from '../../config/features/index.ts';
import type { JsonRecord } from '../../core/basics/json-record.ts';
import { flagOf, isNeverLeader } from '../../core/model/tags.ts';
import type { ArchiverFacts, DiskFacts } from './facts/member-facts.ts';

const NAMES = [
  'replicaLagBytes',
  'slotRetentionBytes',
  'diskUsedPercent',
  'etcdQuotaPercent',
  'backupAgeMs',
  'certificateExpiryMs',
  'connectionsUsedPercent',
  'lockQueueSessions',
  'lockQueueAgeMs',
  'idleTransactionMs',
  'longTransactionMs',
  'wraparoundAge',
  'cpuUsedPercent',
  'memoryUsedPercent',
  'poolWaitMs',
  'pauseAgeMs',
  'failoverWindowMs',
] as const;

export type Thresholds = Pick<FeatureSettings['alerts'], (typeof NAMES)[number]>;

/** An archive_command that hangs never fails, so a file that waits this long counts as a failure too. */
const ARCHIVE_WAIT_SECONDS = 600;

/** Leaves out the other alert settings, which include secrets. */
export function thresholdsIn(settings: FeatureSettings['alerts']): Thresholds {
  return Object.fromEntries(NAMES.map((name) => [name, settings[name]])) as Thresholds;
}

export function usedPercent({ total_bytes: total, free_bytes: free }: DiskFacts): number {
  return total > 0 ? Math.floor((100 * (total - free)) / total) : 0;
}

export function isArchiverStalled({ oldest_waiting_seconds: seconds }: ArchiverFacts): boolean {
  return (seconds ?? 0) > ARCHIVE_WAIT_SECONDS;
}

/** A replica that serves no reads and is never promoted may delay replay on purpose, so only received WAL counts for its lag. */
export function mayDelayReplay(tags: JsonRecord | undefined): boolean {
  return isNeverLeader(tags) && flagOf(tags?.['noloadbalance']) === true;
}
