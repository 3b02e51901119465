// kornakctl backup list.
import { sizeText } from '../../../core/model/units.ts';
import type { GlobalOptions, ProgramParts } from '../../../ctl/command-definition.ts';
import { callFeature } from '../../../client/feature-client.ts';
import { prettyTable } from '../../../ctl/output/pretty-table.ts';
import { BACKUP_ERRORS } from '../../../errors/features/backup.ts';
import { KornakError } from '../../../errors/kornak-error.ts';
import { BACKUP_API } from '../api.ts';
import { gapToText } from '../archive/coverage.ts';
import type { BackupListing } from '../status.ts';
import { readLocally } from './local-listing.ts';
import { leaderOf, reportingFailure, timeToText } from './shared.ts';

export interface ListFlags {
  readonly cluster?: string | undefined;
  readonly repository?: string;
  readonly stanza?: string;
  readonly json?: true;
}

const LIST_MS = 60_000;
const COLUMNS = [
  { title: 'Backup' },
  { title: 'Type' },
  { title: 'Finished' },
  { title: 'TL', isRight: true },
  { title: 'Database', isRight: true },
  { title: 'Stored', isRight: true },
  { title: 'State' },
];

export function list(flags: ListFlags, options: GlobalOptions, parts: ProgramParts): Promise<number> {
  const { terminal } = parts;
  return reportingFailure(terminal, flags.json === true, async () => {
    const isLocal = flags.repository !== undefined || flags.stanza !== undefined;
    const listing = isLocal ? await readLocally(flags, options.configFile) : await read(flags, options, parts);
    terminal.out(flags.json === true ? JSON.stringify(listing) : listingLines(listing).join('\n'));
    return 0;
  });
}

/** Asks the leader, which also knows the results of verifications and drills. Without one, reads the repository from this host. */
async function read(
  flags: ListFlags,
  options: GlobalOptions,
  { open, terminal }: ProgramParts,
): Promise<BackupListing> {
  try {
    const session = await open(options);
    const leader = await leaderOf(flags.cluster, session);
    return await callFeature(session, leader, { ...BACKUP_API.list, budgetMs: LIST_MS });
  } catch (error) {
    if (!(error instanceof KornakError)) throw error;
    const { code, message } = error.problem;
    if (code.startsWith('KN01') && code !== BACKUP_ERRORS.noLeader.code) throw error;
    const listing = await readLocally(flags, options.configFile, message);
    terminal.talk(`Read the repository directly, without the results of verify and drill: ${message}`);
    return listing;
  }
}

export function rangeLines({ restorable, gaps }: BackupListing): readonly string[] {
  return [
    ...restorable.map(({ from, to }) => `Restorable from ${timeToText(from)} to ${timeToText(to)}`),
    ...(restorable.length === 0 ? ['Nothing can be restored'] : []),
    ...gaps.map(
      (gap) => `Missing from the archive: ${gapToText(gap)}${gap.is_covered ? '' : '; no backup follows this gap'}`,
    ),
  ];
}

function listingLines(listing: BackupListing): readonly string[] {
  const { repository, stanza, encrypted, backups } = listing;
  const earlier = (listing.before_upgrade ?? []).map((backup) => ({
    ...backup,
    state: `before upgrade (PostgreSQL ${backup.postgresql_version})`,
  }));
  const rows = [...earlier, ...backups].map((backup) => [
    backup.label,
    backup.type,
    timeToText(backup.finished_at),
    String(backup.timeline),
    sizeText(backup.database_bytes),
    sizeText(backup.repository_bytes),
    backup.state.replace('_wal', ' WAL').replace('_', ' '),
  ]);
  return [
    `Repository ${repository}, stanza ${stanza}${encrypted ? ', encrypted' : ''}`,
    rows.length === 0 ? 'No backups yet; run "kornakctl backup create"' : prettyTable(COLUMNS, rows),
    ...rangeLines(listing),
  ];
}
