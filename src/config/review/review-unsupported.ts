import { valueAt } from '../sources/config-document.ts';
import { refuse, type Report } from '../report.ts';

/** Refuses settings that cannot be ignored safely, because the result would be a different cluster than intended. */
export function reviewUnsupported(report: Report): void {
  // Patroni ignores the section unless it has both keys.
  if (['group', 'database'].every((key) => (valueAt(report.document, ['citus', key]) ?? null) !== null)) {
    refuse(report, 'unsupportedSetting', {
      path: ['citus'],
      reason: 'Citus is not supported; its groups would be merged into one cluster',
    });
  }
}
