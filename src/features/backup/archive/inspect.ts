// One look at the repository. On the primary, it also creates the stanza and fills gaps in the archive.
import { callFeature } from '../../../client/feature-client.ts';
import type { Lsn } from '../../../core/model/lsn.ts';
import { lastRestore } from '../../../core/model/restore.ts';
import { BACKUP_ERRORS } from '../../../errors/features/backup.ts';
import { KornakError } from '../../../errors/kornak-error.ts';
import { historyFromText, readHistory } from '../../../postgres/wal/history-file.ts';
import { pause } from '../../../system/deadline.ts';
import type { ServerFacts } from '../member/server-facts.ts';
import type { Setup } from '../member/setup.ts';
import { IMPATIENT, readCatalog, readInfo } from '../pgbackrest/catalog.ts';
import { runPgBackRest } from '../pgbackrest/run.ts';
import { changeState, recordAt } from '../records.ts';
import type { BackupListing } from '../status.ts';
import { type Catalog, type Coverage, coverageOf } from './coverage.ts';
import { missingFiles, pushHeldFiles } from './fill.ts';
import { listingOf } from './listing.ts';

export interface Inspection {
  readonly catalog: Catalog;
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
}

const READ_MS = 120_000;
/** After a switchover, the old primary still archives its last segments. Two members must not write one file at the same time. */
const OLD_PRIMARY_MS = 5_000;
const REPLICA_PUSH_MS = 55_000;

export async function inspect(setup: Setup, options: InspectOptions): Promise<Inspection> {
  const { facts, archivedLsn } = options;
  const catalog =
    facts === undefined || archivedLsn === undefined
      ? await read(setup, facts)
      : await readAndRepair(setup, { ...options, facts, archivedLsn });
  const { damaged = [], unrestorable = [] } = setup.state;
  const coverage = coverageOf(catalog, { damaged: [...damaged, ...unrestorable], archivedLsn });
  return { catalog, coverage, archivedLsn, listing: listingOf(await setup.repository(), catalog, coverage) };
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

async function readAndRepair(
  setup: Setup,
  {
    facts,
    archivedLsn,
    promotedAtMs,
    startsOver,
  }: InspectOptions & { readonly facts: ServerFacts; readonly archivedLsn: Lsn },
): Promise<Catalog> {
  const { context, state } = setup;
  let catalog = await read(setup, facts).catch(async (error: unknown) => {
    if (await upgradeRestoredStanza(setup, error)) return read(setup, facts);
    const isAbsent = error instanceof KornakError && error.problem.code === BACKUP_ERRORS.noStanza.code;
    // A repository that has lost its backups is most likely not mounted.
    if (!isAbsent || (state.has_backups === true && !startsOver) || !context.cluster().isCurrent) throw error;
    await createStanza(setup);
    return read(setup, facts);
  });
  if ((state.has_backups ?? false) !== catalog.backups.length > 0 && context.cluster().isCurrent)
    await changeState(context.keys, setup.id, { has_backups: catalog.backups.length > 0 });
  const waitMs = promotedAtMs + OLD_PRIMARY_MS - context.clock.bootMs();
  if (waitMs > 0 && missingFiles(catalog, facts.segmentBytes, archivedLsn).length > 0) {
    await pause(waitMs, setup.deadline(waitMs));
    catalog = await read(setup, facts);
  }
  const missing = missingFiles(catalog, facts.segmentBytes, archivedLsn);
  const filled = missing.length === 0 ? [] : await fill(setup, facts, missing);
  if (filled.length === 0) return catalog;
  const text = `archived ${filled.length} missing WAL files, from ${filled[0]} to ${filled.at(-1)}`;
  context.publish({ kind: 'archive.filled', text, evidence: { files: filled.length } });
  return read(setup, facts);
}

async function createStanza(setup: Setup): Promise<void> {
  const repository = await setup.repository();
  const env = await setup.loginEnvironment();
  await runPgBackRest(repository, {
    command: 'stanza-create',
    args: [IMPATIENT],
    env,
    deadline: setup.deadline(READ_MS),
  });
  const text = `created pgBackRest stanza ${repository.stanza} in ${repository.location}`;
  setup.context.publish({ kind: 'backup.stanza_created', text });
}

/** The cluster's own stanza has its old system identifier after it was restored from another cluster's backup. */
async function upgradeRestoredStanza(setup: Setup, error: unknown): Promise<boolean> {
  const { view } = setup.context.cluster();
  const replaced = view && lastRestore(view)?.replacedSystemId;
  const isMismatch = error instanceof KornakError && error.problem.code === BACKUP_ERRORS.otherCluster.code;
  if (!isMismatch || replaced === undefined) return false;
  const [repository, deadline] = [await setup.repository(), setup.deadline(READ_MS)];
  if ((await readInfo(repository, deadline)).systemId !== replaced) return false;
  const env = await setup.loginEnvironment();
  await runPgBackRest(repository, { command: 'stanza-upgrade', args: [IMPATIENT], env, deadline });
  return true;
}

/** Tries this member first, and then each replica. */
async function fill(setup: Setup, facts: ServerFacts, missing: readonly string[]): Promise<readonly string[]> {
  const { context } = setup;
  const filled = new Set(await pushHeldFiles(setup, facts, missing));
  for (const member of context.cluster().view?.members ?? []) {
    // A replica may have a history file of its own under the same name.
    const files = missing.filter((name) => !filled.has(name) && !name.endsWith('.history'));
    const isReady = recordAt(context.keys, `members/${member.name}`)?.problem === null;
    if (member.name === context.name || !isReady || files.length === 0) continue;
    const call = {
      feature: 'backup',
      method: 'POST',
      path: '/replica/archive',
      body: { files },
      budgetMs: REPLICA_PUSH_MS,
    } as const;
    // The next inspection asks again.
    for (const name of await callFeature<readonly string[]>(context, member, call).catch(() => [])) filled.add(name);
  }
  return [...filled].toSorted();
}
