// `kornakctl setup apply --from-backup`: read the repository, complete the cluster file, restore, and then apply the file as usual.
import { existsSync } from 'node:fs';
import { copyFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { readYaml } from '../../config/yaml/yaml-file.ts';
import { yamlLines } from '../../config/yaml/yaml-text.ts';
import type { JsonRecord } from '../../core/basics/json-record.ts';
import type { Terminal } from '../../ctl/terminal/terminal.ts';
import { parseTypedTime } from '../../ctl/typed-time.ts';
import { REBUILD_ERRORS } from '../../errors/features/rebuild.ts';
import { SETUP_ERRORS } from '../../errors/features/setup.ts';
import { Refusal } from '../../system/refusal.ts';
import { executePlan } from '../apply/execute-plan.ts';
import { recorded } from '../apply/recorded.ts';
import { accessing } from '../cluster-file/accessing.ts';
import { type ClusterSpec, hostLabel, type Rebuild } from '../cluster-file/cluster-spec.ts';
import { withSecrets } from '../cluster-file/feature-sections.ts';
import { decodeClusterText, readClusterFile } from '../cluster-file/read-cluster-file.ts';
import { checkNamedSecrets } from '../credentials/complete-secrets.ts';
import { secretsDirOf } from '../credentials/directory.ts';
import { withImpliedProtection } from '../credentials/implied-protection.ts';
import { loadSecrets } from '../credentials/store.ts';
import { checkOwnVersion } from '../observe/versions.ts';
import { databaseSections } from '../installed/reconstruct.ts';
import { type ObservedHost, ownSystemId } from '../observe/facts.ts';
import type { Observer } from '../observe/observe.ts';
import { specDuring } from '../observe/rebuild-record.ts';
import { accountActions } from '../plan/postgres-account.ts';
import { sourceActions } from '../plan/source-steps.ts';
import type { Action } from '../plan/step.ts';
import {
  type ApplyOptions,
  applyPrepared,
  approve,
  carryOut,
  printPlan,
  withAuthorityWarnings,
} from '../reconcile/plan-and-apply.ts';
import { packageToCopy, type Prepared, preparePlan, readHosts } from '../reconcile/prepare-plan.ts';
import { tryCall } from '../remote/call-host.ts';
import { withConnections } from '../remote/connections.ts';
import { fixedSettings } from '../render/blueprint.ts';
import { KORNAK_PACKAGE } from '../render/host-setup.ts';
import { secretLine, type Secrets } from '../render/secrets.ts';
import { REBUILD_EXECUTORS } from './actions.ts';
import { checkOriginalIsGone, checkSpace, checkVersion, earlierRun } from './checks.ts';
import { READ_SOURCE, type Source } from './on-node.ts';
import { planRebuild, rebuildSummary, restoringNode } from './plan.ts';
import { checkRetention, completeFile, describesCopy, savedIn } from './settings.ts';

export interface RebuildOptions extends ApplyOptions {
  readonly toTime?: string;
  readonly repoTime?: string;
  readonly takeOverArchive?: boolean;
}

interface Run extends Observer {
  readonly options: RebuildOptions;
  readonly terminal: Terminal;
  readonly hosts: readonly ObservedHost[];
  readonly secrets: Secrets;
}

/** A file that starts with it is not completed again, so that the operator can delete a section. */
const COMPLETED = '# Completed from the backup repository by "kornakctl setup apply --from-backup".';

export async function rebuild(options: RebuildOptions, terminal: Terminal): Promise<number> {
  const spec = await readClusterFile(options.file);
  if (spec.backup === undefined) throw new Refusal(REBUILD_ERRORS.noRepository());
  const { timeZone } = Intl.DateTimeFormat().resolvedOptions();
  const [time, repoTime] = [options.toTime, options.repoTime].map((typed) =>
    typed === undefined ? undefined : { typed, utc: parseTypedTime(typed, terminal.now(), timeZone) },
  );
  const isRehearsal = options.takeOverArchive !== true;
  if (!isRehearsal && describesCopy(mapOf(spec))) throw new Refusal(REBUILD_ERRORS.readOnlyFile());
  const wanted: Rebuild = { version: 1, isRehearsal, time, repoTime, hasSavedSettings: false, isRestored: false };
  const secrets = await loadSecrets(secretsDirOf(options.file, spec.name), spec);
  return withConnections(spec.ssh, false, async (shellFor) => {
    const hosts = await readHosts(spec.hosts, { spec, shellFor }, terminal);
    checkOwnVersion(hosts, options);
    // A newer Kornak that this run installs from apt must not stop the restore halfway.
    const run = { options: { ...options, allowOlderKornakctl: true }, terminal, spec, shellFor, hosts, secrets };
    const record = (await earlierRun(wanted, hosts, run)) ?? wanted;
    if (record.isRestored) return applyAgain(record, run);
    const hasData = hosts.some(({ facts }) => ownSystemId(facts) !== undefined);
    const prepared = await (hasData ? prepare(record, undefined, run) : prepareFromRepository(record, run));
    if (prepared === undefined || !(await isApproved(prepared, run))) return 0;
    // An operation record would keep the restore from starting.
    await carryOut({ ...prepared, observation: { ...prepared.observation, cluster: undefined } }, shellFor, terminal);
    return finish(prepared.base.spec.rebuild ?? record, prepared.plan.notes, run);
  });
}

async function isApproved(shown: Parameters<typeof approve>[0], { options, terminal }: Run): Promise<boolean> {
  if (options.dryRun === true) printPlan(shown, options, terminal);
  else await approve(shown, options, terminal);
  return options.dryRun !== true;
}

async function applyAgain(record: Rebuild, run: Run): Promise<number> {
  const { options, terminal, shellFor } = run;
  terminal.talk(
    'Warning: these hosts have already been restored, so the file is only applied. To restore again, use "kornakctl restore".',
  );
  const prepared = withAuthorityWarnings(await preparePlan({ ...options, rebuild: record }, run, terminal), terminal);
  return (await isApproved(prepared, run)) ? applyPrepared(prepared, options, shellFor, terminal) : 0;
}

/** Undefined if the run ends with the plan that lets a node read the repository. */
async function prepareFromRepository(record: Rebuild, run: Run): Promise<Prepared | undefined> {
  const { spec, options, terminal, hosts, secrets, shellFor } = run;
  const dir = secretsDirOf(options.file, spec.name);
  checkNamedSecrets({ spec: specDuring(spec, record), stored: secrets, dir });
  const backup = withSecrets(withImpliedProtection(spec, hosts, secrets).backup ?? {}, (name) =>
    secretLine(secrets, name),
  );
  const host = restoringNode(hosts);
  if (!(await installReader(host, run))) return undefined;
  terminal.progress(`reading the repository on ${host.name}`);
  const read = await tryCall({ host, shellFor }, READ_SOURCE, { cluster: spec.name, backup, ...timesOf(record) });
  if (read.kind !== 'answered') {
    const unexplained = REBUILD_ERRORS.nodeFailed({ host: hostLabel(host), work: READ_SOURCE.name, detail: read.why });
    throw new Refusal(read.problem.code === SETUP_ERRORS.callFailed.code ? unexplained : read.problem);
  }
  const source = read.value;
  checkVersion(source, spec);
  const warnings = record.isRehearsal ? [] : await checkOriginalIsGone(source, secrets, run);
  const { spec: completed, notes } = await withSavedFile(source, run);
  const pinned = { ...completed, postgres: { ...completed.postgres, version: source.majorVersion } };
  const prepared = await prepare({ ...record, hasSavedSettings: savedIn(source) !== undefined }, source, {
    ...run,
    spec: pinned,
  });
  checkSpace(source, prepared);
  if (!record.isRehearsal) checkRetention(source, prepared.base);
  const caNotes = secrets.has('ca.crt')
    ? []
    : [`The cluster has a new CA. Give ${join(dir, 'ca.crt')} to the clients that verify certificates.`];
  return {
    ...prepared,
    summary: [...prepared.summary, ...warnings],
    plan: { ...prepared.plan, notes: [...notes, ...prepared.plan.notes, ...caNotes] },
  };
}

function timesOf({ time, repoTime }: Rebuild): Record<'time' | 'repoTime', string | undefined> {
  return { time: time?.utc, repoTime: repoTime?.utc };
}

async function prepare(record: Rebuild, source: Source | undefined, run: Run): Promise<Prepared> {
  const prepared = await preparePlan(
    {
      ...run.options,
      rebuild: record,
      savedConfig: source && savedIn(source)?.config,
      planner: (input) => planRebuild(input, source),
    },
    run,
    run.terminal,
  );
  return { ...prepared, executors: REBUILD_EXECUTORS, summary: rebuildSummary(prepared.base.spec, source) };
}

/** Only the repository knows the version of PostgreSQL and its extensions, so this comes before the real plan. */
async function installReader(host: ObservedHost, run: Run): Promise<boolean> {
  const { spec, hosts, options, terminal, shellFor, secrets } = run;
  const sources = sourceActions(host, spec);
  // A source may have been added because an earlier attempt found pgBackRest too old.
  const packages = ['pgbackrest'].filter((name) => sources.length > 0 || !host.facts.packages.has(name));
  const packageFile = host.facts.packages.has(KORNAK_PACKAGE)
    ? undefined
    : await packageToCopy(host, options, run, terminal);
  if (typeof packageFile === 'object') throw new Refusal(packageFile);
  if (packages.length === 0 && packageFile === undefined) return true;
  const observation = { hosts, leaving: [], wasCreated: false, etcd: undefined, cluster: undefined };
  const actions: readonly Action[] = [
    ...accountActions(host, observation),
    ...sources,
    { kind: 'install', packages, packageFile },
  ];
  const stages = [
    { title: 'Install packages', isParallel: false, steps: actions.map((action) => ({ ...action, host })) },
  ];
  const plan = { stages, isComplete: false, notes: [] };
  const summary = [
    `Only lets ${host.name} read the repository. "setup apply" shows the plan for the restore after that.`,
  ];
  if (!(await isApproved({ plan, summary, warnings: [], base: { spec } }, run))) return false;
  const warn = (text: string): void => terminal.talk(`Warning: ${text}`);
  const context = { spec, secrets, shellFor, warn, nodes: [], fixed: fixedSettings(spec, 0) };
  await recorded(plan, undefined, context, (operation) => executePlan(plan, context, terminal, operation));
  if (options.plan === undefined) return true;
  terminal.out('Nothing is restored yet. Run "kornakctl setup plan" with the same options again, and apply that plan.');
  return false;
}

async function withSavedFile(
  source: Source,
  run: Run,
): Promise<{ readonly spec: ClusterSpec; readonly notes: readonly string[] }> {
  const { spec, options, secrets } = run;
  const saved = savedIn(source);
  const copy = `${options.file}.from-backup`;
  const { file, added, leftOut } = completeFile(mapOf(spec), source, secrets);
  const isCompleted = added.length > 0 && spec.text?.startsWith(COMPLETED) !== true;
  const omitted = isCompleted ? leftOut : [...added, ...leftOut];
  if (omitted.length > 0 && saved !== undefined && options.dryRun !== true)
    await accessing(copy, () => writeFile(copy, `${yamlLines(saved.file)}\n`, { mode: 0o600 }));
  const notes = [
    saved === undefined &&
      `The repository has no cluster file. Check that ${options.file} has the extensions, clients and retention that you need.`,
    isCompleted && `${options.file} gets these settings of the original: ${added.join(', ')}.`,
    omitted.length > 0 &&
      `These settings of the original are left out: ${omitted.join(', ')}. Copy them from ${copy} if you need them.`,
  ].filter((note) => note !== false);
  return { spec: isCompleted ? await rewriteFile(file, options) : spec, notes };
}

function mapOf({ text = '' }: ClusterSpec): JsonRecord {
  return readYaml(text, 'the cluster file').map ?? {};
}

/** The operator's own version is kept beside it. */
async function rewriteFile(map: JsonRecord, { file, dryRun }: RebuildOptions): Promise<ClusterSpec> {
  const text = `${COMPLETED}\n${yamlLines(map)}\n`;
  const kept = `${file}.orig`;
  const spec = decodeClusterText(text, file);
  if (dryRun !== true)
    await accessing(file, async () => {
      await copyFile(file, existsSync(kept) ? `${kept}.${Date.now()}` : kept);
      await writeFile(file, text);
    });
  return spec;
}

async function finish(
  record: Rebuild,
  notes: readonly string[],
  { options, shellFor, terminal }: Run,
): Promise<number> {
  const planFor = (spec: ClusterSpec): Promise<Prepared> =>
    preparePlan({ ...options, rebuild: { ...record, isRestored: true } }, { spec, shellFor }, terminal);
  const spec = await readClusterFile(options.file);
  let prepared = await planFor(spec);
  const { catalog } = prepared.observation.cluster ?? {};
  const sections = databaseSections(catalog);
  // Otherwise the default database would be created, and named in the connection string.
  const lacksDefault =
    !('databases' in mapOf(spec)) && spec.databases.some((name) => !catalog?.databases.includes(name));
  if (lacksDefault && 'databases' in sections) {
    terminal.talk(`Note: ${options.file} gets the databases and users that the backup has.`);
    prepared = await planFor(await rewriteFile({ ...mapOf(spec), ...sections }, options));
  }
  const plan = { ...prepared.plan, notes: [...notes, ...prepared.plan.notes] };
  return applyPrepared(withAuthorityWarnings({ ...prepared, plan }, terminal), options, shellFor, terminal);
}
