// kornakctl backup list.
import type { RepositoryName } from '../../../config/features/backup.ts';
import { sizeText } from '../../../core/model/units.ts';
import type { CommandContext } from '../../../ctl/command-definition.ts';
import { callFeature } from '../../../client/feature-client.ts';
import { type Format, rowsFormat } from '../../../ctl/output/format.ts';
import { prettyTable } from '../../../ctl/output/pretty-table.ts';
import { printedFields } from '../../../ctl/output/print-rows.ts';
import { BACKUP_ERRORS } from '../../../errors/features/backup.ts';
import { REPOSITORY_WORDS } from '../../../errors/features/repository-error.ts';
import { KornakError } from '../../../errors/kornak-error.ts';
import { formatProblem, type Problem } from '../../../errors/problem.ts';
import { Refusal } from '../../../system/refusal.ts';
import { BACKUP_API } from '../api.ts';
import { gapToText } from '../../repository/coverage.ts';
import { withSecondHint } from '../../repository/second-texts.ts';
import type { BackupEntry, BackupListing } from '../../repository/status.ts';
import { localReaders, type Readers } from './local-listing.ts';
import { failureJson, reportingFailure } from '../../../ctl/output/json-failure.ts';
import { leaderOf } from './shared.ts';
import { parseTypedTime, timeToText } from '../../../ctl/typed-time.ts';
import { lastUntil, reasonsText } from '../../repository/marks.ts';
import type { ListFlags } from '../commands.ts';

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

const KEPT_COLUMNS = [
  { title: 'Kept backup' },
  { title: 'Kept as' },
  { title: 'Until' },
  { title: 'Stored', isRight: true },
  { title: 'Verified' },
];

export function list(flags: ListFlags, context: CommandContext): Promise<number> {
  const { terminal, globals } = context;
  return reportingFailure(terminal, flags.json === true, async () => {
    const time = repoTimeOf(flags, terminal);
    const isLocal = [flags.repository, flags.stanza, time].some((value) => value !== undefined);
    const { first, second } = isLocal
      ? await localReaders({ ...flags, time }, globals.configFile)
      : await readers(flags, context);
    if (flags.repo === undefined && second !== undefined) return listBoth({ first, second }, flags, context);
    const listing = await (flags.repo === 'second' ? second : first)?.();
    if (listing === undefined) throw new Refusal(BACKUP_ERRORS.noSecond());
    terminal.out(listingText(listing, flags));
    return 0;
  });
}

function repoTimeOf({ repoTime }: ListFlags, terminal: CommandContext['terminal']): string | undefined {
  const { timeZone } = Intl.DateTimeFormat().resolvedOptions();
  return repoTime === undefined ? undefined : parseTypedTime(repoTime, terminal.now(), timeZone);
}

function listingText(listing: BackupListing, flags: ListFlags): string {
  const format = rowsFormat(flags);
  if (format !== undefined) return backupRows(format, [listing]);
  return flags.json === true ? JSON.stringify(listing) : listingLines(listing, flags.repo ?? 'first').join('\n');
}

function backupRows(format: Format, listings: readonly BackupListing[]): string {
  const fields = ['label', 'type', 'finished_at', 'timeline', 'database_bytes', 'repository_bytes', 'state'] as const;
  const items = listings.flatMap(({ repository, backups, before_upgrade: earlier = [] }) =>
    [...earlier.map((it) => ({ ...it, state: 'before_upgrade' })), ...backups].map((it) => ({ ...it, repository })),
  );
  return printedFields(format, [...fields, 'repository'], items);
}

/** One that cannot be read does not hide the other. */
async function listBoth(
  reads: Readonly<Record<RepositoryName, Readers['first']>>,
  flags: ListFlags,
  { terminal }: CommandContext,
): Promise<number> {
  const both = await Promise.all([
    reads.first().catch(problemIn),
    reads.second().catch((error: unknown) => withSecondHint(problemIn(error))),
  ]);
  const [one, other] = both.map((it) => ('code' in it ? failureJson(it) : it));
  const textOf = (it: BackupListing | Problem, repo: RepositoryName): string =>
    'code' in it ? formatProblem(it) : listingLines(it, repo).join('\n');
  const format = rowsFormat(flags);
  if (format !== undefined) {
    terminal.out(
      backupRows(
        format,
        both.flatMap((it) => ('code' in it ? [] : it)),
      ),
    );
    for (const it of both) if ('code' in it) terminal.talk(formatProblem(it));
  } else
    terminal.out(
      flags.json === true
        ? JSON.stringify({ ...one, second: other })
        : `First repository\n${textOf(both[0], 'first')}\n\nSecond repository\n${textOf(both[1], 'second')}`,
    );
  return both.some((it) => 'code' in it) ? 1 : 0;
}

function problemIn(error: unknown): Problem {
  if (error instanceof KornakError) return error.problem;
  throw error;
}

/** Asks the leader, which also knows the results of verifications and drills. Without one, reads the repository from this host. */
async function readers(flags: ListFlags, { open, terminal, globals }: CommandContext): Promise<Readers> {
  try {
    const session = await open();
    const leader = await leaderOf(flags.cluster, session);
    const { second } = await callFeature(session, leader, BACKUP_API.status);
    const reader = (repo: RepositoryName) => () =>
      callFeature(session, leader, { ...BACKUP_API.list, params: { repo }, budgetMs: LIST_MS });
    return { first: reader('first'), second: second && reader('second') };
  } catch (error) {
    if (!(error instanceof KornakError)) throw error;
    const { code, message } = error.problem;
    if (code.startsWith('KN01') && code !== BACKUP_ERRORS.noLeader.code) throw error;
    const local = await localReaders(flags, globals.configFile, message);
    terminal.talk(`Read the repository directly, without the results of verify and drill: ${message}`);
    return local;
  }
}

export function rangeLines(listing: BackupListing): readonly string[] {
  const { restorable, gaps, unchecked_segments: unchecked, backups, before_upgrade: earlier = [] } = listing;
  const hasKept = [...earlier, ...backups].some(({ kept }) => kept !== undefined);
  return [
    ...restorable.map(({ from, to }) => `Restorable from ${timeToText(from)} to ${timeToText(to)}`),
    ...(restorable.length === 0 ? [hasKept ? 'No range of time can be restored' : 'Nothing can be restored'] : []),
    ...gaps.map(
      (gap) => `Missing from the archive: ${gapToText(gap)}${gap.is_covered ? '' : '; no backup follows this gap'}`,
    ),
    ...(unchecked === undefined ? [] : [`Not checked for gaps yet: ${unchecked} older WAL segments`]),
  ];
}

function listingLines(listing: BackupListing, repo: RepositoryName): readonly string[] {
  const { repoOption } = REPOSITORY_WORDS[repo];
  const { repository, stanza, encrypted, backups } = listing;
  const earlier = (listing.before_upgrade ?? []).map((backup) => ({
    ...backup,
    state: `before upgrade (PostgreSQL ${backup.postgresql_version})${backup.is_damaged ? ', damaged' : ''}`,
  }));
  const rows = [...earlier, ...backups].map((backup) => [
    backup.label,
    backup.type,
    timeToText(backup.finished_at),
    String(backup.timeline),
    sizeText(backup.database_bytes),
    sizeText(backup.repository_bytes),
    `${backup.state.replace('_wal', ' WAL').replace('_', ' ')}${backup.end_only ? ', end only' : ''}`,
  ]);
  return [
    `Repository ${repository}, stanza ${stanza}${encrypted ? ', encrypted' : ''}`,
    rows.length === 0 ? `No backups yet; run "kornakctl backup create${repoOption}"` : prettyTable(COLUMNS, rows),
    ...rangeLines(listing),
    ...keptLines([...earlier, ...backups]),
    ...(listing.notes ?? []).map((note) => `Note: ${note}`),
  ];
}

function keptLines(all: readonly Omit<BackupEntry, 'state'>[]): readonly string[] {
  const backups = all.filter((backup) => backup.kept !== undefined || backup.end_only === true);
  if (backups.length === 0) return [];
  const rows = backups.map(({ label, kept, repository_bytes: bytes, verified_at: verified }) => {
    const until = lastUntil(kept ?? []);
    const why =
      kept === undefined
        ? ['no longer kept', 'the next expiry']
        : [reasonsText(kept), until === null ? 'you release it' : timeToText(until)];
    return [label, ...why, sizeText(bytes), verified?.slice(0, 10) ?? ''];
  });
  const size = (some: typeof all): string => sizeText(some.reduce((sum, each) => sum + each.repository_bytes, 0));
  return [
    prettyTable(KEPT_COLUMNS, rows),
    `Kept backups take ${size(backups)} of ${size(all)}, not counting WAL. The others expire with the ordinary retention.`,
    ...(backups.some((backup) => backup.end_only)
      ? ['"end only" restores just the moment at which it finished: kornakctl restore --inspect --backup NAME_OR_LABEL']
      : []),
  ];
}
