// The flags and texts of kornakctl backup keep and release.
import { parseLooseTime, timeToText } from '../../../ctl/typed-time.ts';
import { BACKUP_ERRORS } from '../../../errors/features/backup.ts';
import { WrongUsage } from '../../../system/refusal.ts';
import type { KeepResult, ReleaseResult } from '../../repository/status.ts';

/** A date includes that whole day. */
export function untilOf(typed: string | undefined, now: Date): string | undefined {
  if (typed === undefined) return undefined;
  const text = typed.trim();
  const [, count, unit = ''] = /^(\d{1,3}) ?(months?|y|years?)$/i.exec(text) ?? [];
  if (count !== undefined)
    return new Date(new Date(now).setMonth(now.getMonth() + Number(count) * (/^y/i.test(unit) ? 12 : 1))).toISOString();
  const detail = `--until takes a date such as 2030-12-31, or a duration such as "90 days" or "6 months", not "${text}"`;
  const invalid = new WrongUsage(BACKUP_ERRORS.invalidRequest({ detail }));
  // Elsewhere this means minutes, and here it may be meant as months.
  if (/\d\s*m(?![a-z])/i.test(text)) throw invalid;
  try {
    return parseLooseTime(text.replace(/^\d{4}-\d\d-\d\d$/, '$& 23:59:59'), now, 'future');
  } catch (error) {
    throw error instanceof WrongUsage ? invalid : error;
  }
}

function untilText(until: string | null): string {
  return `until ${until === null ? 'it is released' : timeToText(until)}`;
}

export function keepLines({ label, name, until, is_sound: isSound }: KeepResult): readonly string[] {
  return [
    `Backup ${label} is kept as "${name}" ${untilText(until)}`,
    ...(isSound ? [] : ['Warning: this backup is damaged or incomplete; see "kornakctl backup list"']),
  ];
}

export function releaseLines({ released, gone, expires, dry_run: isDryRun }: ReleaseResult): readonly string[] {
  if (released.length + gone.length === 0) return ['Nothing to release'];
  const verb = isDryRun ? 'Would release' : 'Released';
  return [
    ...gone.map((label) => `${verb} ${label}, which is no longer in the repository`),
    ...released.map(({ label, was_kept_as: was, still_kept: still }) => {
      const rest = still === undefined ? '' : `; it stays as ${still.as} ${untilText(still.until)}`;
      return `${verb} ${label}${was && ` (${was})`}${rest}`;
    }),
    expires.length === 0
      ? 'No backup is due to expire yet'
      : `The next expiry ${isDryRun ? 'would' : 'will'} delete ${expires.join(', ')}`,
  ];
}
