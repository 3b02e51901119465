import type { JsonRecord } from '../basics/json-record.ts';
import { flagOf } from './tags.ts';

const PRIORITY_DEFAULT = 1;

/** `sync_priority`: members with a higher value are preferred as synchronous standbys. The default is 1. */
export function syncPriority(tags: JsonRecord | undefined): number {
  const value = tags?.['sync_priority'];
  if (typeof value === 'number' && Number.isFinite(value)) return Math.trunc(value);
  return typeof value === 'string' && /^\s*[-+]?\d{1,9}\s*$/.test(value) ? Number(value) : PRIORITY_DEFAULT;
}

/** Whether a member can never be a synchronous standby: `nostream`, else `nosync` if set (even to false), else `sync_priority` <= 0. */
export function isNeverSync(tags: JsonRecord | undefined): boolean {
  if (flagOf(tags?.['nostream']) === true) return true;
  return flagOf(tags?.['nosync']) ?? syncPriority(tags) <= 0;
}
