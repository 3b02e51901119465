// Archives the WAL and the timeline history that an earlier primary left unarchived.
import { readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { callFeature } from '../../../client/feature-client.ts';
import type { Member } from '../../../core/model/cluster.ts';
import type { Lsn } from '../../../core/model/lsn.ts';
import { CTL_ERRORS } from '../../../errors/ctl.ts';
import { BACKUP_ERRORS } from '../../../errors/features/backup.ts';
import { KornakError } from '../../../errors/kornak-error.ts';
import type { Problem } from '../../../errors/problem.ts';
import { historyFileName } from '../../../postgres/access/formats/history-file.ts';
import { type Deadline, isOver, poll } from '../../../system/deadline.ts';
import { readAt } from '../../../system/read-range.ts';
import { featureProblem } from '../../host/problem-of.ts';
import { BACKUP_API } from '../api.ts';
import type { ServerFacts } from '../member/server-facts.ts';
import type { RepositorySetup } from '../member/repository-setup.ts';
import { IMPATIENT } from '../../repository/pgbackrest/catalog.ts';
import { runPgBackRest } from '../../repository/pgbackrest/run.ts';
import { putRecord, RECORD_VERSION, recordAt } from '../records.ts';
import { isMissing } from '../../repository/archive-index.ts';
import { type Catalog, runsOf, WalPath } from '../../repository/coverage.ts';
import { isEndOnly } from '../../repository/marks.ts';

const PUSH_MS = 120_000;
const ANSWER_MS = 55_000;
const POLL_MS = 100;
/** More than any member keeps. The newest are the ones that a member may still have. */
const MISSING_MAX = 5_000;

/**
 * The files that the archive should have, and lacks. That includes the placeholders for skipped timeline numbers, because PostgreSQL
 * stops looking for the latest timeline at the first number without a history file.
 */
export function missingFiles(catalog: Catalog, segmentBytes: bigint, archivedLsn: Lsn): readonly string[] {
  const path = new WalPath(catalog, segmentBytes);
  const backups = catalog.backups.filter((backup) => path.includes(backup) && !isEndOnly(backup));
  const missing: string[] = [];
  const first = Math.min(...backups.map(({ startLsn }) => path.numberAt(startLsn)));
  const runs = runsOf(catalog.archived, path, { first, last: path.numberAt(archivedLsn) - 1 });
  for (const gap of runs.filter(({ isPresent }) => !isPresent).toReversed())
    for (let number = gap.last; number >= gap.first && missing.length < MISSING_MAX; number -= 1)
      missing.push(path.nameOf(number));
  // pgBackRest expires the history files that no backup needs.
  const oldest = Math.min(catalog.timeline, ...backups.map(({ timeline }) => timeline));
  const histories = Array.from({ length: catalog.timeline - oldest + 1 }, (_, index) => oldest + index)
    .filter((timeline) => timeline > 1)
    .map(historyFileName);
  return [...histories.filter((name) => isMissing(catalog.archived, name)), ...missing.toReversed()];
}

export interface Filling {
  readonly filled: readonly string[];
  /** One for each running replica that may have more. */
  readonly unanswered: readonly Problem[];
}

/** By member, the files that it is known not to have. It is not asked for them again. */
export type Lacking = Map<string, ReadonlySet<string>>;

/** Tries this member first, and then each replica. */
export async function fill(
  setup: RepositorySetup,
  facts: ServerFacts,
  missing: readonly string[],
  lacking: Lacking,
): Promise<Filling> {
  const filled = new Set(await pushHeldFiles(setup, facts, missing));
  // A replica may have a history file of its own under the same name.
  const rest = (): readonly string[] => missing.filter((name) => !filled.has(name) && !name.endsWith('.history'));
  const drain = async (member: Member): Promise<void> => {
    // An answer covers only what the replica could archive in time, so it is asked until it has no more.
    for (let files = rest(); files.some((name) => lacking.get(member.name)?.has(name) !== true); files = rest()) {
      for (const name of await ask(setup, member, files)) filled.add(name);
      if (rest().length < files.length) continue;
      lacking.set(member.name, new Set(files));
      return;
    }
  };
  const unanswered: Problem[] = [];
  for (const member of runningReplicas(setup))
    await drain(member).catch((error: unknown) => {
      const detail = featureProblem('backup', error).message;
      unanswered.push(BACKUP_ERRORS.walNotSupplied({ member: member.name, detail }));
    });
  return { filled: [...filled].toSorted(), unanswered: rest().length === 0 ? [] : unanswered };
}

function runningReplicas({ context, name: repo }: RepositorySetup): readonly Member[] {
  // A member's own file may lack the second repository.
  const knowsRepository = (name: string): boolean =>
    repo === 'first' || recordAt(context.keys, `members/${name}`) !== undefined;
  return (context.cluster().view?.members ?? []).filter(
    ({ name, data }) =>
      name !== context.name &&
      data.kornak !== undefined &&
      knowsRepository(name) &&
      ['running', 'starting'].includes(data.state),
  );
}

async function ask(setup: RepositorySetup, member: Member, files: readonly string[]): Promise<readonly string[]> {
  const { context } = setup;
  const call = { ...BACKUP_API.replicaArchive, body: { files, repo: setup.name }, budgetMs: ANSWER_MS };
  try {
    return await callFeature(context, member, call);
  } catch (error) {
    // The agent has refused it, and not the feature.
    const isDenied = featureProblem('backup', error).code === CTL_ERRORS.memberRefused.code;
    if (!isDenied || recordAt(context.keys, `members/${member.name}`) === undefined) throw error;
    return askThroughEtcd(setup, member.name, files);
  }
}

/** restapi.allowlist need not include the members, and their REST passwords may differ. */
async function askThroughEtcd(
  setup: RepositorySetup,
  member: string,
  files: readonly string[],
): Promise<readonly string[]> {
  const { keys } = setup.context;
  const key = `wanted/${member}` as const;
  await putRecord(keys, key, { files });
  await poll(() => recordAt(keys, key)?.files === undefined || undefined, POLL_MS, setup.deadline(ANSWER_MS));
  const { pushed, problem } = recordAt(keys, key) ?? {};
  await putRecord(keys, key, undefined);
  if (pushed === undefined) throw new KornakError(problem ?? BACKUP_ERRORS.timedOut({ operation: 'the request' }));
  return pushed;
}

/** The replica's side of `askThroughEtcd`. */
export async function answerWanted(
  { context }: RepositorySetup,
  supply: (files: readonly string[]) => Promise<readonly string[]>,
): Promise<void> {
  const key = `wanted/${context.name}` as const;
  const files = recordAt(context.keys, key)?.files;
  const revision = context.keys.get(key)?.revision ?? 0;
  if (files === undefined || !context.cluster().isCurrent) return;
  const answer = await supply(files).then(
    (pushed) => ({ pushed }),
    (error: unknown) => ({ problem: featureProblem('backup', error) }),
  );
  await context.keys.write(key, { version: RECORD_VERSION, ...answer }, revision);
}

/** Archives those of the files that this member has in full, and returns their names. After `enough`, it starts no further file. */
export async function pushHeldFiles(
  setup: RepositorySetup,
  facts: ServerFacts,
  names: readonly string[],
  enough?: Deadline,
): Promise<readonly string[]> {
  const walDir = join(setup.member.dataDir, 'pg_wal');
  const present = new Set(await readdir(walDir));
  const pushed: string[] = [];
  for (const name of names.filter((each) => present.has(each))) {
    const state = name.endsWith('.history') ? 'complete' : await segmentState(walDir, name, facts);
    if (state === 'ahead' && facts.isReplayingOwnWal && pushed.length === 0)
      throw new KornakError(
        BACKUP_ERRORS.notReady({ member: setup.context.name, detail: `it has not replayed ${name} yet` }),
      );
    if (state !== 'complete') continue;
    // With archive-push-queue-max, pgBackRest could drop the file and report success.
    const args = ['--no-archive-async', '--reset-archive-push-queue-max', IMPATIENT, join(walDir, name)];
    await runPgBackRest(await setup.repository(), { command: 'archive-push', args, deadline: setup.deadline(PUSH_MS) });
    pushed.push(name);
    if (enough !== undefined && isOver(enough)) break;
  }
  return pushed;
}

/** A recycled file has a new name and its old content. The first page header (xlp_pageaddr) tells them apart. */
async function segmentState(
  walDir: string,
  name: string,
  { segmentBytes, position }: ServerFacts,
): Promise<'recycled' | 'ahead' | 'complete'> {
  const path = new WalPath({ timeline: 1, history: [] }, segmentBytes);
  const start = path.startOf(path.numberOf(name));
  const header = await readAt(join(walDir, name), 0, 16);
  if (header.length < 16 || header.readBigUInt64LE(8) !== start) return 'recycled';
  return start + segmentBytes > position ? 'ahead' : 'complete';
}
