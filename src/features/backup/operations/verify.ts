// Checks every file in the repository against its checksum, and the archive for gaps.
import { namesText } from '../../../core/basics/first-few.ts';
import { BACKUP_ERRORS } from '../../../errors/features/backup.ts';
import { KornakError } from '../../../errors/kornak-error.ts';
import { coverageOf, gapsToText } from '../../repository/coverage.ts';
import { runPgBackRest } from '../../repository/pgbackrest/run.ts';
import type { VerifyResult } from '../../repository/status.ts';
import type { Operation } from './start.ts';
import { recorded } from './recorded.ts';
import { keepReasons } from '../../repository/marks.ts';
import { allBackupsOf } from '../../repository/pgbackrest/info.ts';
import { hasFailedDrill, stamped } from '../records.ts';

const NAMES_MAX = 100;
const NAMES_SHOWN = 5;

/** Reads the log and the report of `pgbackrest verify`, which exits with 0 whatever it finds and has no JSON output. */
export class VerifyReport {
  readonly validBackups = new Set<string>();
  readonly damagedSegments = new Set<string>();
  segments = 0;
  hasInvalidWal = false;

  read(line: string): void {
    const valid = /^ *backup: (\S+), status: valid,/.exec(line)?.[1];
    if (valid !== undefined) this.validBackups.add(valid);
    const [, checked, sound] = /^ *archiveId: .*total WAL checked: (\d+), total valid WAL: (\d+)/.exec(line) ?? [];
    if (checked !== undefined) this.segments = Number(checked);
    this.hasInvalidWal ||= checked !== sound;
    const segment = /(?:invalid \w+|file missing).*\/([0-9A-F]{24})-[0-9a-f]{40}/.exec(line)?.[1];
    if (segment !== undefined && this.damagedSegments.size < NAMES_MAX) this.damagedSegments.add(segment);
  }
}

export function verify(operation: Operation): Promise<VerifyResult> {
  const { setup, watcher, task, deadline } = operation;
  return recorded(operation, 'verify', async (findings) => {
    task.progress({ phase: 'verifying checksums' });
    const { catalog } = await watcher.inspect();
    if (catalog.backups.length === 0) throw new KornakError(BACKUP_ERRORS.noBackup());
    const report = new VerifyReport();
    const args = ['--output=text', '--verbose'];
    await runPgBackRest(await setup.repository(), {
      command: 'verify',
      args,
      deadline,
      onLine: (line) => report.read(line),
    });
    task.progress({ phase: 'checking the archive for gaps' });
    // Files also count as invalid if the repository went away meanwhile. Then this throws, and nothing is marked.
    const after = await watcher.recheck(({ archived }) => [...archived.directories.keys()], deadline);
    const kept = keepReasons(allBackupsOf(catalog), Date.now());
    const checked = allBackupsOf(catalog).filter(
      (backup) => catalog.backups.includes(backup) || kept.has(backup.label),
    );
    const labels = checked.map(({ label }) => label).filter((label) => !report.validBackups.has(label));
    const damaged = [...labels, ...report.damagedSegments];
    findings.state = { damaged };
    if (damaged.length > 0 || report.hasInvalidWal)
      throw new KornakError(BACKUP_ERRORS.corrupt({ detail: damageToText(damaged) }));
    const coverage = coverageOf(after.catalog, { archivedLsn: after.archivedLsn });
    if (coverage.gaps.length > 0)
      throw new KornakError(BACKUP_ERRORS.walMissing({ detail: gapsToText(coverage.gaps) }));
    // Right checksums do not show that a backup starts.
    const verified = [...report.validBackups].filter((label) => !hasFailedDrill(setup.state, label));
    findings.state = { damaged, ...stamped(setup.state, 'kept_verified', verified) };
    const result = { backups: checked.length, wal_segments: report.segments };
    return [result, `verified ${result.backups} backups and ${result.wal_segments} WAL segments`];
  });
}

function damageToText(names: readonly string[]): string {
  return `files are missing or have wrong checksums in ${namesText(names, NAMES_SHOWN) || 'the WAL archive'}`;
}
