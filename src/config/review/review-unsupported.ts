import { mapAt } from '../sources/config-document.ts';
import { refuse, type Report, warn } from '../report.ts';

/** Refuses settings that cannot be ignored safely, because the result would be a different cluster than intended. */
export function reviewUnsupported(report: Report): void {
  const path = ['citus'];
  const given = Object.entries(mapAt(report.document, path)).flatMap(([key, value]) => (value === null ? [] : [key]));
  if (given.includes('group') && (given.includes('database') || given.includes('databases')))
    refuse(report, 'unsupportedSetting', {
      path,
      reason: 'Citus is not supported; its groups would be merged into one cluster',
    });
  else if (given.length > 0)
    warn(report, 'ignoredSetting', {
      path,
      reason: 'is ignored: Citus is not supported, and Patroni also ignores a section without a group or a database',
    });
}
