// What each member checks about itself while the cluster runs. It tries the new version on an empty directory.
import { link, lstat, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { hasRepository } from '../../../config/features/backup.ts';
import { reasonOf } from '../../../core/basics/thrown.ts';
import { literal } from '../../../core/model/sql-quote.ts';
import { UPGRADE_ERRORS } from '../../../errors/features/upgrade.ts';
import type { Problem } from '../../../errors/problem.ts';
import { serverFiles } from '../../../postgres/access/conf/debian-clusters.ts';
import { ownFilesIn } from '../../../postgres/jobs/directories/own-files.ts';
import { linksOf } from '../../../postgres/access/data/linked-directories.ts';
import { sizeUpTo } from '../../../postgres/access/data/relocate.ts';
import { exists } from '../../../system/write-file.ts';
import { checkProgram } from '../../repository/pgbackrest/run.ts';
import { featureProblem } from '../../host/problem-of.ts';
import { linksIn, versionDirectoryIn, whyNotRenamable } from '../../copies/places.ts';
import { librariesIn, refusedSettings } from '../../copies/server-settings.ts';
import { deadlineFor, type Instance } from '../../copies/instance.ts';
import { settingsFor } from '../../repository/settings.ts';
import { tryMove } from '../data/debian.ts';
import { outsideDirectories, placesOf } from '../data/directories.ts';
import { type Instances, instancesFor, runTool } from '../data/programs.ts';
import { closeWorkshop, NO_ARCHIVE, stopServer, Workshop } from '../data/workshop.ts';
import { readJournal } from '../journal.ts';
import type { MemberReport, StepOf } from '../protocol.ts';
import { accessErrors, archiveProblems, identErrors, type TrialParts } from './own-files.ts';
import { tryTextNeeds } from './text-support.ts';
import { checkSpace, type SpaceVerdict } from '../../../system/disk-space.ts';

type Check = StepOf<'check'>;
type Obstacle = readonly [reason: string, remedy: string];
/** Further checks with the empty directory of the new version. They throw what they find. */
export type Trial = (parts: TrialParts) => Promise<void>;

const NOT_TRIED: MemberReport = { problems: [], warnings: [] };
const ASK_MS = 30_000;
const EMPTY_CLUSTER_BYTES = 64 << 20;
/** Checkpoints recycle the WAL that restoring the schema writes. */
const SCHEMA_WAL_BYTES_MAX = 2 ** 30;
const LOCAL = `SELECT current_setting('recovery_min_apply_delay') <> '0' AS is_delayed, current_setting('data_checksums') = 'on' AS has_checksums,
  concat_ws(',', current_setting('session_preload_libraries'), current_setting('archive_library', true)) AS libraries,
  ARRAY(SELECT slot_name::text FROM pg_replication_slots s JOIN pg_stat_replication r ON r.pid = s.active_pid
    WHERE pg_is_in_recovery() AND slot_type = 'logical') AS slots`;

export async function checkMember(old: Instance, check: Check, trial?: Trial): Promise<MemberReport> {
  const { name: member } = old.context;
  if ((await readJournal(old)) !== undefined) {
    const reason = `${member} still has the files of an earlier upgrade`;
    return {
      problems: [UPGRADE_ERRORS.notReady({ reason, remedy: 'run "kornakctl upgrade --finish"' })],
      warnings: [],
    };
  }
  const [row] = await old.member.sql({ timeoutMs: ASK_MS }, (query) => query(LOCAL));
  const server = row as { is_delayed: boolean; has_checksums: boolean; libraries: string; slots: string[] };
  const space = await spaceFor(old, check);
  const obstacles = [...(await layoutObstacles(old, check)), ...spaceObstacles(space)];
  const problems = [
    ...obstacles.map(([reason, remedy]) => UPGRADE_ERRORS.layout({ member, reason, remedy })),
    ...server.slots.map((slot) => UPGRADE_ERRORS.slot({ slot, reason: `it reads from the replica ${member}` })),
    ...(await backupProblems(old, check.to)),
  ];
  const { paths, kept } = await ownFilesIn(old.dataDir);
  const warnings = paths
    .filter((path) => !kept.includes(path))
    .map(
      (path) =>
        `${path} on ${member} is too large to be configuration. It stays in the old directory, which --finish deletes.`,
    );
  if (space.kind === 'unknown') warnings.push(`${member}: ${space.warning}`);
  const report = { problems, warnings, is_delayed: server.is_delayed, has_checksums: server.has_checksums };
  try {
    const instances = await instancesFor(old, check);
    const { stdout } = await runTool(instances.next, 'postgres', { args: ['--version'] });
    const libraries = [...check.libraries, ...librariesIn(server.libraries)];
    const tried = obstacles.length === 0 ? await tryNewVersion(instances, { ...check, libraries }, trial) : NOT_TRIED;
    problems.push(...tried.problems);
    warnings.push(...tried.warnings);
    return { ...report, text: tried.text, release: /\) (\S+)/.exec(stdout)?.[1] ?? stdout };
  } catch (error) {
    old.signal.throwIfAborted();
    return { ...report, problems: [...problems, featureProblem('upgrade', error)] };
  } finally {
    await closeWorkshop(old);
  }
}

async function layoutObstacles({ dataDir, context }: Instance, { to }: Check): Promise<readonly Obstacle[]> {
  const { walHome, tablespaces } = await outsideDirectories(dataDir);
  const found: Obstacle[] = [];
  const leftovers: string[] = [];
  for (const dir of walHome === undefined ? [dataDir] : [dataDir, walHome]) {
    const why = await whyNotRenamable(dir);
    if (why !== undefined) found.push([why, `move the contents of ${dir} into a subdirectory, which can be renamed`]);
    if (await exists(placesOf(dir, to).oldDir)) leftovers.push(placesOf(dir, to).oldDir);
  }
  for (const dir of tablespaces) {
    const name = await versionDirectoryIn(dir, to);
    if (name !== undefined) leftovers.push(join(dir, name));
  }
  if ((await linksOf(dataDir)).length > (await linksIn(dataDir)).length)
    found.push(['a tablespace is inside the data directory', 'move it out of the data directory']);
  if ((await lstat(join(dataDir, 'base'))).isSymbolicLink())
    found.push([`${dataDir}/base is a link`, 'use a tablespace instead']);
  if (/["'`$\\\n]/.test(dataDir + context.dir))
    found.push([
      'pg_upgrade passes paths to a shell',
      'use a data and a state directory without quotes, backslashes and dollar signs',
    ]);
  return [...found, ...leftovers.map((path) => [`${path} exists already`, 'move it away'] as const)];
}

async function spaceFor({ dataDir }: Instance, { bytes, template }: Check): Promise<SpaceVerdict> {
  const copied = await sizeUpTo(
    ['pg_xact', 'pg_multixact'].map((name) => join(dataDir, name)),
    Infinity,
  );
  return checkSpace([
    { dir: dataDir, bytes: 2 * bytes + copied + EMPTY_CLUSTER_BYTES },
    {
      dir: join(dataDir, 'pg_wal'),
      bytes: Math.min(2 * bytes, SCHEMA_WAL_BYTES_MAX) + 2 * template.segment_mb * 2 ** 20,
    },
  ]);
}

function spaceObstacles(space: SpaceVerdict): readonly Obstacle[] {
  if (space.kind !== 'short') return [];
  const { dir, free, needed } = space.shortage;
  return [[`${dir} has ${free} free, and needs ${needed}`, 'free some space']];
}

async function backupProblems(local: Instance, to: number): Promise<readonly Problem[]> {
  try {
    const settings = settingsFor(local.context.sources());
    if (hasRepository(settings))
      await checkProgram({ program: settings.program, runAs: local.member.runAs }, to, deadlineFor(local, ASK_MS));
    return [];
  } catch (error) {
    const problem = featureProblem('upgrade', error);
    return [{ ...problem, message: `${local.context.name}: ${problem.message}` }];
  }
}

async function tryNewVersion(instances: Instances, check: Check, trial: Trial | undefined): Promise<MemberReport> {
  const { old, next } = instances;
  const about = { member: old.context.name, version: check.to };
  const workshop = await Workshop.open(old, check.template);
  // Some file systems have no hard links.
  await link(join(old.dataDir, 'PG_VERSION'), join(workshop.dir, 'link'));
  await rm(join(workshop.dir, 'link'));
  const newDir = join(workshop.dir, 'new-data');
  await workshop.initdb(next, newDir);
  const parts = { ...instances, workshop, newDir };
  const { where, warnings } = await tryMove(old, check.to, join(workshop.dir, 'configuration'));
  const files = await serverFiles(where);
  const options = (more = {}): Promise<string> =>
    workshop.options(next, newDir, { ...NO_ARCHIVE, fsync: 'off', ident_file: files.ident, ...more });
  const ask = async () => ({
    text: await tryTextNeeds(next, workshop, check.text ?? { locales: [], files: [] }),
    absent: await missingParts(next, workshop, check),
    plugins: await pluginProblems(next, workshop, check),
    ident: await workshop.sql(next, 'template1', (query) => identErrors(next, query, files)),
  });
  const detail = (await refusedSettings(next)) ?? (await workshop.start(next, newDir, await options()));
  const { text, absent, plugins, ident } =
    detail === undefined
      ? await ask()
      : await workshop.withServer(next, newDir, await options({ include: 'empty.conf' }), ask);
  await stopServer(next, newDir);
  const missing = [...absent, ...text.missing];
  const refused = [...(detail === undefined ? await accessErrors(parts, files) : []), ...ident];
  const problems = [
    ...(detail === undefined ? [] : [UPGRADE_ERRORS.settings({ ...about, detail })]),
    ...(missing.length === 0 ? [] : [UPGRADE_ERRORS.extensions({ ...about, missing: missing.join(', ') })]),
    ...(absent.length === 0 ? plugins : []),
    ...refused.map((each) => UPGRADE_ERRORS.access({ ...about, detail: each })),
    ...(await archiveProblems(parts, files)),
  ];
  if (problems.length === 0) await trial?.(parts);
  return { problems, warnings, text: text.support };
}

function missingParts(
  next: Instance,
  workshop: Workshop,
  { extensions, libraries }: Check,
): Promise<readonly string[]> {
  return workshop.sql(next, 'template1', async (query) => {
    const absent = await query(
      'SELECT unnest($1::text[]) AS name EXCEPT SELECT name FROM pg_available_extensions ORDER BY 1',
      [extensions],
    );
    const missing = absent.map(({ name }) => `extension ${String(name)}`);
    // A library may need one whose name is a part of its own, as hstore_plperl needs plperl.
    for (const library of libraries.toSorted((a, b) => a.length - b.length))
      await query(`LOAD ${literal(library)}`).catch((error: unknown) =>
        missing.push(`library ${library} (${reasonOf(error)})`),
      );
    return missing;
  });
}

/** Creates a slot with each plugin, as the upgrade will. A library that loads may still be refused as an output plugin. */
function pluginProblems(next: Instance, workshop: Workshop, { plugins = [], to }: Check): Promise<readonly Problem[]> {
  const trial = `SELECT pg_drop_replication_slot((pg_create_logical_replication_slot('kornak_trial', $1)).slot_name)
    WHERE current_setting('wal_level') = 'logical'`;
  return workshop.sql(next, 'template1', async (query) => {
    const problems: Problem[] = [];
    for (const plugin of plugins)
      await query(trial, [plugin]).catch((error: unknown) =>
        problems.push(
          UPGRADE_ERRORS.notReady({
            reason: `PostgreSQL ${to} on ${next.context.name} cannot create a slot with the plugin ${plugin}: ${reasonOf(error)}`,
            remedy:
              'add it to output_plugin_libraries, for which the old version needs a minor release with that setting, or drop its slots',
          }),
        ),
      );
    return problems;
  });
}
