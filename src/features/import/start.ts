// Plans and starts an import. If it fails, it removes what it has created on both sides.
import { randomBytes } from 'node:crypto';
import { namesText } from '../../core/basics/first-few.ts';
import { reasonOf } from '../../core/basics/thrown.ts';
import { identifier } from '../../core/model/sql-quote.ts';
import { IMPORT_ERRORS } from '../../errors/features/import.ts';
import { KornakError } from '../../errors/kornak-error.ts';
import type { Problem } from '../../errors/problem.ts';
import { Refusal } from '../../system/refusal.ts';
import { shellQuote } from '../../system/shell-quote.ts';
import { readAdaptations } from './adapt/adaptations.ts';
import type { ImportPlan, ImportRequest, ImportResult } from './api.ts';
import { markSource, type SourceMark, tablesWrittenSince, withWrites } from './check/later-writes.ts';
import { previewSkipped } from './check/preview.ts';
import { checkSkipped, completeAndCheck } from './check/stages.ts';
import { type Check, summaryOf, verdictOf } from './check/verdict.ts';
import { type Copied, copyDatabase } from './copy/first-copy.ts';
import { awaitStandby } from './copy/last-steps.ts';
import { supervised } from './copy/supervise.ts';
import type { Copy } from './copy/tables.ts';
import { trySchema } from './copy/trial.ts';
import { discardImport } from './end.ts';
import { unstoppableWriters } from './follow/source-writes.ts';
import { copyAndSubscribe } from './follow/subscribe.ts';
import { assertFinished } from './load/unfinished.ts';
import {
  deleteRecord,
  type ImportRecord,
  inPhase,
  isCommandRunning,
  readRecords,
  saveRecord,
  withRecord,
  writeRecord,
  wrongPhase,
} from './record.ts';
import { type Findings, localeFor, reviewImport } from './review.ts';
import { readDependents } from './source/exclusions.ts';
import { atSource } from './source/session.ts';
import { surveySource } from './source/survey.ts';
import { sourceFiles, splitPassword } from './source/url.ts';
import { readDestination } from './staging/destination.ts';
import { renameStaging, tidyAfterRename } from './staging/rename.ts';
import { createStaging, dropStaging, openLoader, stagingFor } from './staging/staging.ts';
import { asSuperuser, forCleanUp, type Target } from './target.ts';

interface CopiedOnce extends Copied {
  /** Why the copy may lack commits of the source. */
  readonly outdated?: string | undefined;
}

const NAMES_MAX = 10;

export function importProblem(error: unknown): Problem {
  return error instanceof KornakError ? error.problem : IMPORT_ERRORS.failed({ detail: reasonOf(error) });
}

async function examine(target: Target, request: ImportRequest): Promise<Findings> {
  const destination = await readDestination(target, request.database);
  const survey = await atSource(target, request, (source) => surveySource(source, request));
  const { LC_COLLATE = 'C', LC_CTYPE = 'C' } = localeFor(request, survey, destination.version);
  const follows = request.follow === true;
  const nodes = await target.checkNodes({
    bytes: survey.bytes,
    extensions: survey.extensions.map(({ name }) => name),
    locales: [...new Set([LC_COLLATE, LC_CTYPE])],
    files: follows ? sourceFiles(request) : [],
  });
  const replicationError = follows
    ? await atSource(target, request, () => Promise.resolve(undefined), 'database').catch(reasonOf)
    : undefined;
  const writers = follows ? await atSource(target, request, unstoppableWriters) : [];
  const skipped = await atSource(target, request, (source) => previewSkipped({ request, survey }, source));
  const omitted = { schemas: survey.signature.omittedSchemas, extensions: survey.omittedExtensions };
  const { adaptations, dependents } = await atSource(target, request, async (source) => ({
    adaptations: await readAdaptations(target, source, { request, survey, destination }),
    dependents: await readDependents(source, omitted, survey.exclusions),
  }));
  return { request, survey, adaptations, dependents, skipped, destination, nodes, replicationError, writers };
}

async function recordOf(target: Target, database: string): Promise<ImportRecord | undefined> {
  return (await asSuperuser(target, readRecords)).find((record) => record.database === database);
}

/** Changes nothing on either side. */
export async function planImport(target: Target, request: ImportRequest): Promise<ImportPlan> {
  if (await asSuperuser(target, (query) => isCommandRunning(query, request.database)))
    throw wrongPhase(request.database, 'is already running');
  const earlier = await recordOf(target, request.database);
  if (earlier !== undefined) inPhase(earlier, request.database, 'copying', 'aborting');
  const plan = reviewImport(await examine(target, request));
  if (earlier === undefined) return plan;
  const problems = plan.problems.filter(({ code }) => code !== IMPORT_ERRORS.noSpace.code);
  return {
    ...plan,
    problems,
    notes: ['An unfinished copy is removed first, and the free space is checked after that.', ...plan.notes],
  };
}

export async function startImport(target: Target, request: ImportRequest): Promise<ImportResult> {
  const { unfinished, outdated, ...result } = await copyIn(target, request);
  const state =
    result.outcome === 'following' ? 'follows its source, and can be completed after the finish' : 'was imported';
  const { database } = result;
  const notes =
    outdated === undefined ? result.notes : [`The copy may lack commits, because ${outdated}.`, ...result.notes];
  assertFinished(`database "${database}" ${state}`, unfinished, notes);
  if (outdated === undefined || request.allow_writes === true) return { ...result, notes };
  const drop = shellQuote(`DROP DATABASE ${identifier(database)} WITH (FORCE)`);
  const others = result.notes.map((note) => `\n    Note: ${note}`).join('');
  throw new Refusal(IMPORT_ERRORS.outdated({ database, reason: outdated + others, drop }));
}

function copyIn(target: Target, request: ImportRequest): Promise<ImportResult & CopiedOnce> {
  const { database, follow = false } = request;
  return withRecord(target, database, async (earlier) => {
    target.progress({ phase: 'checking the source' });
    if (earlier !== undefined) await discardImport(target, inPhase(earlier, database, 'copying', 'aborting'));
    const findings = await examine(target, request);
    const { survey, destination, adaptations } = findings;
    const { problems, locale } = reviewImport(findings);
    // After a failover, the former primary must not keep the copy from starting again.
    const obstacle = problems.find(({ code }) => earlier === undefined || code !== IMPORT_ERRORS.nodeUnchecked.code);
    if (obstacle !== undefined) throw new Refusal(obstacle);
    const record = await saveRecord(target, {
      ...stagingFor(destination, `kornak_import_${randomBytes(4).toString('hex')}`),
      version: follow ? 3 : 1,
      phase: 'copying',
      request: follow ? request : { database, url: splitPassword(request.url).url },
      signature: survey.signature,
    });
    const create = async (groups: typeof destination.groups): Promise<Copy> => {
      await createStaging(target, { ...destination, locale, groups }, record.name, survey.extensions);
      return { ...target, request, survey, adaptations, loader: await openLoader(target, record) };
    };
    try {
      const trial = await create(destination.groups);
      verdictOf(trial, await checkSkipped(trial));
      const warnings = await supervised(trial, trySchema);
      await dropStaging(target, { ...record, newRoles: [] });
      const copy = await create([]);
      const { notes, ...copied }: CopiedOnce = await (follow
        ? supervised(copy, (current) => copyAndSubscribe(current, record))
        : copyOnce(copy, record));
      // A single copy has refreshed its views by now, which settles the warnings.
      return {
        database,
        outcome: follow ? 'following' : 'imported',
        compared: copied.compared,
        unfinished: copied.unfinished,
        outdated: copied.outdated,
        notes: [...adaptations.notes, ...(follow ? warnings : []), ...notes],
      };
    } catch (error) {
      throw new Refusal(await undoStart(forCleanUp(target), database, importProblem(error)));
    }
  });
}

async function copyOnce(copy: Copy, record: ImportRecord): Promise<CopiedOnce> {
  const mark = await atSource(copy, copy.request, markSource);
  const { check, notes, unfinished } = await supervised(copy, async (current) => {
    const copied = await copyDatabase(current);
    const all = await atSource(current, copy.request, (source) => completeAndCheck(current, source, copied.check));
    verdictOf(copy, all);
    return { ...copied, check: all, unfinished: [...copied.unfinished, ...all.unfilled] };
  });
  await readDestination(copy, record.database);
  await copy.passPointOfNoReturn();
  await renameStaging(copy, record, (query) => writeRecord(query, { ...record, phase: 'finished' }));
  const more = [...(await tidyAfterRename(copy, record)), ...(await awaitStandby(copy, record.database))];
  await deleteRecord(copy, record);
  return { ...(await checkSourceAgain(copy, mark, check)), unfinished, notes: [...notes, ...more] };
}

/** This comes last, to leave the least time for a write that goes unnoticed. The copy stays, whatever it finds. */
async function checkSourceAgain(
  copy: Copy,
  mark: SourceMark,
  check: Check,
): Promise<Pick<CopiedOnce, 'compared' | 'outdated'>> {
  try {
    const written = await supervised(copy, (current) =>
      atSource(current, copy.request, (source) => tablesWrittenSince(current, source, mark, check)),
    );
    const names = namesText(
      written.map(({ name }) => name),
      NAMES_MAX,
    );
    const outdated = written.length === 0 ? undefined : `the source was written to during the import: ${names}`;
    return { compared: summaryOf(withWrites(check, written)), outdated };
  } catch (error) {
    return {
      compared: summaryOf(check),
      outdated: `the source could not be checked for later writes: ${reasonOf(error)}`,
    };
  }
}

/** Returns the problem to report. The record is read again, because the last commit may have succeeded. */
async function undoStart(target: Target, database: string, problem: Problem): Promise<Problem> {
  try {
    const record = await recordOf(target, database);
    if (record?.phase !== 'copying')
      return { ...problem, hint: 'the copy is complete; run "kornakctl import" to see the next step' };
    await discardImport(target, record);
    return problem;
  } catch (error) {
    return {
      ...problem,
      hint: `${problem.hint}; "kornakctl import --abort" removes what is left, which failed now: ${reasonOf(error)}`,
    };
  }
}
