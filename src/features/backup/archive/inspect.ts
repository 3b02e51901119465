// One look at the repository. On the primary, it also creates the stanza and fills gaps in the archive.
import { heldWalBytes } from '../../../config/features/backup.ts';
import type { Lsn } from '../../../core/model/lsn.ts';
import { formerSystemIds, lastRestore } from '../../../core/model/restore.ts';
import { BACKUP_ERRORS } from '../../../errors/features/backup.ts';
import { KornakError } from '../../../errors/kornak-error.ts';
import type { Problem } from '../../../errors/problem.ts';
import { historyFromText, readHistory } from '../../../postgres/wal/history-file.ts';
import { pause } from '../../../system/deadline.ts';
import type { ServerFacts } from '../member/server-facts.ts';
import type { Setup } from '../member/setup.ts';
import { IMPATIENT, readCatalog, readInfo } from '../../repository/pgbackrest/catalog.ts';
import { runPgBackRest } from '../../repository/pgbackrest/run.ts';
import { changeState } from '../records.ts';
import type { BackupListing } from '../../repository/status.ts';
import { type Catalog, type Coverage, coverageOf, WalPath } from '../../repository/coverage.ts';
import { fill, type Lacking, missingFiles } from './fill.ts';
import { listingOf } from './listing.ts';

interface Reading {
  readonly catalog: Catalog;
  /** Set while a replica that has not answered may have the missing WAL, which begins at `fromLsn`. */
  readonly awaited?: { readonly fromLsn: Lsn; readonly problems: readonly Problem[] };
}

export interface Inspection extends Reading {
  readonly coverage: Coverage;
  readonly listing: BackupListing;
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
}

const READ_MS = 120_000;
/** After a switchover, the old primary still archives its last segments. Two members must not write one file at the same time. */
const OLD_PRIMARY_MS = 5_000;

export async function inspect(setup: Setup, options: InspectOptions): Promise<Inspection> {
  const { facts, archivedLsn } = options;
  const reading =
    facts === undefined || archivedLsn === undefined
      ? { catalog: await read(setup, facts) }
      : await readAndRepair(setup, { ...options, facts, archivedLsn });
  const { catalog } = reading;
  const { damaged = [], unrestorable = [] } = setup.state;
  const coverage = coverageOf(catalog, { damaged: [...damaged, ...unrestorable], archivedLsn });
  return { ...reading, coverage, archivedLsn, listing: listingOf(await setup.repository(), catalog, coverage) };
}

async function read(setup: Setup, facts: ServerFacts | undefined): Promise<Catalog> {
  const repository = await setup.repository();
  const catalog = await readCatalog(repository, setup.deadline(READ_MS), facts?.timeline);
  if (facts !== undefined && catalog.systemId !== facts.systemId) {
    const detail = `its system identifier is ${catalog.systemId}, and this cluster's is ${facts.systemId}`;
    throw new KornakError(
      BACKUP_ERRORS.otherCluster({ repository: repository.location, stanza: repository.stanza, detail }),
    );
  }
  const history = facts?.timeline === undefined ? undefined : await readHistory(setup.member.dataDir, facts.timeline);
  return history === undefined ? catalog : { ...catalog, history: historyFromText(history) };
}

type PrimaryOptions = InspectOptions & { readonly facts: ServerFacts; readonly archivedLsn: Lsn };

async function readAndRepair(setup: Setup, options: PrimaryOptions): Promise<Reading> {
  const { facts, archivedLsn, promotedAtMs, startsOver } = options;
  const { context, state } = setup;
  let catalog = await read(setup, facts).catch(async (error: unknown) => {
    if (await upgradeRestoredStanza(setup, error)) return read(setup, facts);
    const isAbsent = error instanceof KornakError && error.problem.code === BACKUP_ERRORS.noStanza.code;
    // A repository that has lost its backups is most likely not mounted.
    if (!isAbsent || (state.has_backups === true && !startsOver) || !context.cluster().isCurrent) throw error;
    await createStanza(setup);
    return read(setup, facts);
  });
  const hasBackups = [catalog, ...(catalog.earlier ?? [])].some(({ backups }) => backups.length > 0);
  if ((state.has_backups ?? false) !== hasBackups && context.cluster().isCurrent)
    await changeState(context.keys, setup.id, { has_backups: hasBackups });
  const waitMs = promotedAtMs + OLD_PRIMARY_MS - context.clock.bootMs();
  if (waitMs > 0 && missingFiles(catalog, facts.segmentBytes, archivedLsn).length > 0) {
    await pause(waitMs, setup.deadline(waitMs));
    catalog = await read(setup, facts);
  }
  return fillGaps(setup, catalog, options);
}

async function fillGaps(
  setup: Setup,
  before: Catalog,
  { facts, archivedLsn, lacking }: PrimaryOptions,
): Promise<Reading> {
  const missing = missingFiles(before, facts.segmentBytes, archivedLsn);
  if (missing.length === 0) return { catalog: before };
  const { filled, unanswered } = await fill(setup, facts, missing, lacking);
  const text = `archived ${filled.length} missing WAL files, from ${filled[0]} to ${filled.at(-1)}`;
  if (filled.length > 0) setup.context.publish({ kind: 'archive.filled', text, evidence: { files: filled.length } });
  const catalog = filled.length === 0 ? before : await read(setup, facts);
  const path = new WalPath(catalog, facts.segmentBytes);
  // No member holds older WAL, so waiting for it would only take disk space.
  const oldest = path.numberAt(facts.position - BigInt(heldWalBytes(setup.context.settings())));
  const first = missing.find(
    (name) => !name.endsWith('.history') && !catalog.archived.has(name) && path.numberOf(name) >= oldest,
  );
  // A replica whose repository is not the primary's reports files that did not arrive.
  const lost = filled.filter((name) => !catalog.archived.has(name)).slice(0, 1);
  const problems = [
    ...unanswered,
    ...lost.map((name) => BACKUP_ERRORS.walMissing({ detail: `${name}, which a replica has archived elsewhere` })),
  ];
  if (first === undefined || problems.length === 0) return { catalog };
  return { catalog, awaited: { fromLsn: path.startOf(path.numberOf(first)), problems } };
}

async function createStanza(setup: Setup): Promise<void> {
  const repository = await setup.repository();
  const env = await setup.loginEnvironment();
  await runPgBackRest(repository, {
    command: 'stanza-create',
    // With the usual lock, an asynchronous archive-push that is just starting would exit, and the archiver would wait a minute for it.
    args: [IMPATIENT, `--lock-path=${repository.dir}/lock.stanza-create`],
    env,
    deadline: setup.deadline(READ_MS),
  });
  const text = `created pgBackRest stanza ${repository.stanza} in ${repository.location}`;
  setup.context.publish({ kind: 'backup.stanza_created', text });
}

/** The cluster's own stanza has a former system identifier after a major upgrade, or a restore from another cluster's backup. */
async function upgradeRestoredStanza(setup: Setup, error: unknown): Promise<boolean> {
  const { view } = setup.context.cluster();
  const former = formerSystemIds(view && lastRestore(view));
  const isMismatch = error instanceof KornakError && error.problem.code === BACKUP_ERRORS.otherCluster.code;
  if (!isMismatch || former.length === 0) return false;
  const [repository, deadline] = [await setup.repository(), setup.deadline(READ_MS)];
  if (!former.includes((await readInfo(repository, deadline)).systemId)) return false;
  const env = await setup.loginEnvironment();
  await runPgBackRest(repository, { command: 'stanza-upgrade', args: [IMPATIENT], env, deadline });
  return true;
}
