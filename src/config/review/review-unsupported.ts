import { valueAt } from '../sources/config-document.ts';
import { refuse, type Report } from '../report.ts';

/** Refuses what would do harm if it were passed over: another cluster would come of it than the one asked for. */
export function reviewUnsupported(report: Report): void {
  // Patroni ignores the section unless it has both keys.
  if (['group', 'database'].every((key) => (valueAt(report.document, ['citus', key]) ?? null) !== null)) {
    refuse(report, { path: ['citus'], reason: 'Citus is not there yet; its groups would become one cluster' });
  }
}
