import { featureSettingsOf } from '../../config/features/feature-settings.ts';
import type { JsonRecord } from '../../core/basics/json-record.ts';
import { PATHS } from '../render/layout.ts';
import type { Stage } from './step.ts';

const BACKUP_SECTION = '\n  backup:\n';

/** States the choice between a gap and an outage, in a plan that makes it, or turns backups on for a node. `config` is the one after the plan. */
export function archiveNotes(stages: readonly Stage[], config: JsonRecord, live?: JsonRecord): readonly string[] {
  const startsBackups = stages
    .flatMap(({ steps }) => steps.flatMap((step) => (step.kind === 'files' ? step.changes : [])))
    .some(
      ({ path, before, after }) =>
        path === PATHS.member &&
        after?.content.includes(BACKUP_SECTION) === true &&
        before?.content.includes(BACKUP_SECTION) !== true,
    );
  if (!dropsWal(config) || (!startsBackups && dropsWal(live ?? config))) return [];
  return [
    'If archiving fails until the disk is nearly full, Kornak drops WAL to keep the database running, which leaves a gap in the backups. To stop instead, set disk.drop_unarchived_wal to false.',
  ];
}

function dropsWal(shared: JsonRecord): boolean {
  const disk = featureSettingsOf({ local: {}, shared }, 'disk');
  return 'settings' in disk && disk.settings.dropsWal;
}
