// One look at the repository. On the primary, it also creates the stanza and fills gaps in the archive.
import { isDeepStrictEqual } from 'node:util';
import { heldWalBytes } from '../../../config/features/backup.ts';
import { type Lsn, lsnFromText } from '../../../core/model/lsn.ts';
import { formerSystemIds, lastRestore } from '../../../core/model/restore.ts';
import { BACKUP_ERRORS } from '../../../errors/features/backup.ts';
import { KornakError } from '../../../errors/kornak-error.ts';
import type { Problem } from '../../../errors/problem.ts';
import { historyFromText, readHistory } from '../../../postgres/access/formats/history-file.ts';
import { pause } from '../../../system/deadline.ts';
import type { ServerFacts } from '../member/server-facts.ts';
import type { RepositorySetup } from '../member/repository-setup.ts';
import { IMPATIENT, readContents, readInfo, READING_MS } from '../../repository/pgbackrest/catalog.ts';
import { runPgBackRest } from '../../repository/pgbackrest/run.ts';
import { changeState, damagedIn, recordAt } from '../records.ts';
import type { BackupEntry, BackupListing } from '../../repository/status.ts';
import { directoryOf, isMissing } from '../../repository/archive-index.ts';
import {
  backupEntries,
  type Catalog,
  type Contents,
  type Coverage,
  coverageOf,
  WalPath,
} from '../../repository/coverage.ts';
import { fill, type Lacking, missingFiles } from './fill.ts';
import { listingOf } from './listing.ts';
import type { SavedScan } from './saved-scan.ts';
import { allBackupsOf } from '../../repository/pgbackrest/info.ts';
import { nextKeptList, type KeptList } from '../keeping/kept-list.ts';

interface Reading {
  readonly catalog: Catalog;
  /** Set while a replica that has not answered may have the missing WAL, which begins at `fromLsn`. */
  readonly awaited?: { readonly fromLsn: Lsn; readonly problems: readonly Problem[] };
}

export interface Inspection extends Reading {
  readonly coverage: Coverage;
  readonly listing: BackupListing;
  /** The backups that should be kept. The list in etcd can be newer, and would make a new mark look lost. */
  readonly kept: KeptList;
  readonly archivedLsn: Lsn | undefined;
}

export interface InspectOptions {
  /** Undefined while PostgreSQL is not running. */
  readonly facts: ServerFacts | undefined;
  /** Set only on a primary that archives into this repository. */
  readonly archivedLsn: Lsn | undefined;
  /** When this member was first seen as the primary of its timeline. */
  readonly promotedAtMs: number;
  /** Create the stanza even if the repository is known to have had backups. */
  readonly startsOver: boolean;
  readonly lacking: Lacking;
  readonly scan: SavedScan;
  /** Nobody waits for the result, so it may list more of the archive. */
  readonly catchesUp: boolean;
}

const READ_MS = 120_000;
/** After a switchover, the old primary still archives its last segments. Two members must not write one file at the same time. */
const OLD_PRIMARY_MS = 5_000;

export async function inspect(setup: RepositorySetup, options: InspectOptions): Promise<Inspection> {
  const { facts, archivedLsn } = options;
  const { kept: known = [] } = setup.state;
  const waitingFromLsn = archivedLsn ?? announcedLsn(setup);
  const reading =
    facts === undefined || archivedLsn === undefined
      ? { catalog: await read(setup, options) }
      : await readAndRepair(setup, { ...options, facts, archivedLsn });
  const { catalog } = reading;
  const coverage = coverageOf(catalog, { damaged: damagedIn(setup.state), archivedLsn, waitingFromLsn });
  const kept = await noteKept(setup, known, catalog);
  return {
    ...reading,
    coverage,
    kept,
    archivedLsn,
    listing: listingOf(await setup.repository(), catalog, coverage, setup.state),
  };
}

/** How far the primary says that it has archived. Without a leader, no segment is on its way. */
function announcedLsn({ context }: RepositorySetup): Lsn | undefined {
  if (context.cluster().view?.leader === undefined) return undefined;
  return lsnFromText(recordAt(context.keys, 'archive')?.archived_lsn ?? '');
}

/** `known` is the list from before the repository was read. Only the leader stores the new one. */
async function noteKept(setup: RepositorySetup, known: KeptList, catalog: Catalog): Promise<KeptList> {
  const { context, member, id, state } = setup;
  const { view, isCurrent } = context.cluster();
  // The source of a standby cluster may release and expire backups at any time.
  const isFollowing = view?.config.value?.standbyCluster !== undefined || setup.holdProblem !== undefined;
  const next = (list: KeptList = []) => nextKeptList(isFollowing ? [] : list, allBackupsOf(catalog), Date.now());
  if (isCurrent && member.status()?.isLeader === true && !isDeepStrictEqual(next(state.kept), state.kept ?? []))
    await changeState(context.keys, id, ({ kept }) => ({ kept: next(kept) }));
  return next(known);
}

/** Reads the backups without listing the archive. A backup lacks WAL if `last` has found that. */
export async function readBackups(
  setup: RepositorySetup,
  facts: ServerFacts,
  last: Inspection | undefined,
): Promise<readonly BackupEntry[]> {
  const contents = await readOwnContents(setup, facts);
  const history = (await localHistory(setup, facts)) ?? [];
  const states = new Map(last?.coverage.backups.map(({ label, state }) => [label, state]));
  const catalog = { ...contents, timeline: facts.timeline ?? 1, history };
  return backupEntries(catalog, damagedIn(setup.state), ({ label }) => states.get(label) === 'missing_wal');
}

/** Reads the backups before the archive, so that the index has the WAL of every backup. */
async function read(setup: RepositorySetup, { facts, scan, catchesUp }: InspectOptions): Promise<Catalog> {
  return scan.scan(await readOwnContents(setup, facts), {
    deadline: setup.deadline(READING_MS),
    timeline: facts?.timeline,
    history: await localHistory(setup, facts),
    // The members release this WAL once the primary has found no gap in it.
    recentBytes: heldWalBytes(setup.context.settings()),
    damaged: setup.state.damaged,
    catchesUp,
  });
}

async function readOwnContents(setup: RepositorySetup, facts: ServerFacts | undefined): Promise<Contents> {
  const repository = await setup.repository();
  const contents = await readContents(repository, setup.deadline(READING_MS));
  if (facts !== undefined && contents.systemId !== facts.systemId) {
    const detail = `its system identifier is ${contents.systemId}, and this cluster's is ${facts.systemId}`;
    throw new KornakError(
      BACKUP_ERRORS.otherCluster({ repository: repository.location, stanza: repository.stanza, detail }),
    );
  }
  return contents;
}

async function localHistory(
  setup: RepositorySetup,
  facts: ServerFacts | undefined,
): Promise<Catalog['history'] | undefined> {
  const history = facts?.timeline === undefined ? undefined : await readHistory(setup.member.dataDir, facts.timeline);
  return history === undefined ? undefined : historyFromText(history);
}

type PrimaryOptions = InspectOptions & { readonly facts: ServerFacts; readonly archivedLsn: Lsn };

async function readAndRepair(setup: RepositorySetup, options: PrimaryOptions): Promise<Reading> {
  const { facts, archivedLsn, promotedAtMs, startsOver } = options;
  const { context, state } = setup;
  let catalog = await read(setup, options).catch(async (error: unknown) => {
    if (await upgradeRestoredStanza(setup, error)) return read(setup, options);
    const isAbsent = error instanceof KornakError && error.problem.code === BACKUP_ERRORS.noStanza.code;
    // A repository that has lost its backups is most likely not mounted.
    if (!isAbsent || (state.has_backups === true && !startsOver) || !context.cluster().isCurrent) throw error;
    await createStanza(setup);
    return read(setup, options);
  });
  const hasBackups = allBackupsOf(catalog).length > 0;
  if ((state.has_backups ?? false) !== hasBackups && context.cluster().isCurrent)
    await changeState(context.keys, setup.id, { has_backups: hasBackups });
  const waitMs = promotedAtMs + OLD_PRIMARY_MS - context.clock.bootMs();
  if (waitMs > 0 && missingFiles(catalog, facts.segmentBytes, archivedLsn).length > 0) {
    await pause(waitMs, setup.deadline(waitMs));
    catalog = await read(setup, options);
  }
  return fillGaps(setup, catalog, options);
}

async function fillGaps(setup: RepositorySetup, before: Catalog, options: PrimaryOptions): Promise<Reading> {
  const { facts, archivedLsn, lacking, scan } = options;
  const missing = missingFiles(before, facts.segmentBytes, archivedLsn);
  if (missing.length === 0) return { catalog: before };
  const { filled, unanswered } = await fill(setup, facts, missing, lacking);
  const text = `archived ${filled.length} missing WAL files, from ${filled[0]} to ${filled.at(-1)}`;
  if (filled.length > 0) setup.context.publish({ kind: 'archive.filled', text, evidence: { files: filled.length } });
  const changed = filled.filter((name) => !name.endsWith('.history')).map(directoryOf);
  if (filled.length > 0) await scan.recheck(before, changed, setup.deadline(READING_MS));
  const catalog = filled.length === 0 ? before : await read(setup, options);
  const path = new WalPath(catalog, facts.segmentBytes);
  // No member holds older WAL, so waiting for it would only take disk space.
  const oldest = path.numberAt(facts.position - BigInt(heldWalBytes(setup.context.settings())));
  const first = missing.find(
    (name) => !name.endsWith('.history') && isMissing(catalog.archived, name) && path.numberOf(name) >= oldest,
  );
  // A replica whose repository is not the primary's reports files that did not arrive.
  const lost = filled.filter((name) => isMissing(catalog.archived, name)).slice(0, 1);
  const problems = [
    ...unanswered,
    ...lost.map((name) => BACKUP_ERRORS.walMissing({ detail: `${name}, which a replica has archived elsewhere` })),
  ];
  if (first === undefined || problems.length === 0) return { catalog };
  return { catalog, awaited: { fromLsn: path.startOf(path.numberOf(first)), problems } };
}

async function writeStanza(setup: RepositorySetup, command: 'stanza-create' | 'stanza-upgrade'): Promise<void> {
  const repository = await setup.repository();
  const env = await setup.loginEnvironment();
  await runPgBackRest(repository, {
    command,
    // With the usual lock, an asynchronous archive-push that is just starting would exit, and the archiver would wait a minute for it.
    args: [IMPATIENT, `--lock-path=${repository.dir}/lock.${command}`],
    env,
    deadline: setup.deadline(READ_MS),
  });
}

async function createStanza(setup: RepositorySetup): Promise<void> {
  const repository = await setup.repository();
  await writeStanza(setup, 'stanza-create');
  const text = `created pgBackRest stanza ${repository.stanza} in ${repository.location}`;
  setup.context.publish({ kind: 'backup.stanza_created', text });
}

/** The cluster's own stanza has a former system identifier after a major upgrade, or a restore from another cluster's backup. */
async function upgradeRestoredStanza(setup: RepositorySetup, error: unknown): Promise<boolean> {
  const { view } = setup.context.cluster();
  const former = formerSystemIds(view && lastRestore(view));
  const isMismatch = error instanceof KornakError && error.problem.code === BACKUP_ERRORS.otherCluster.code;
  if (!isMismatch || former.length === 0) return false;
  const repository = await setup.repository();
  const deadline = setup.deadline(READ_MS);
  if (!former.includes((await readInfo(repository, deadline)).systemId)) return false;
  await writeStanza(setup, 'stanza-upgrade');
  return true;
}
