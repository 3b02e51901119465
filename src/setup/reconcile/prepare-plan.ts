// The part that `plan` and `apply` share: observe, check and plan.
import type { JsonRecord } from '../../core/basics/json-record.ts';
import type { Terminal } from '../../ctl/terminal/terminal.ts';
import { TEAM_ERRORS } from '../../errors/features/team.ts';
import { SETUP_ERRORS } from '../../errors/features/setup.ts';
import { formatProblem, type Problem } from '../../errors/problem.ts';
import { Refusal } from '../../system/refusal.ts';
import { ADOPT_EXECUTORS } from '../adopt/actions.ts';
import { adoptionProblems } from '../adopt/checks.ts';
import { adoptedView, observeAdoption } from '../adopt/observe.ts';
import { planAdoption } from '../adopt/plan.ts';
import { type Executors } from '../apply/step-runner.ts';
import { type ClusterSpec, type Host, hostLabel, isSameHost, type Rebuild } from '../cluster-file/cluster-spec.ts';
import { completeSecrets } from '../credentials/complete-secrets.ts';
import { secretLine, type Secrets } from '../render/secrets.ts';
import { knownHosts, secretsDirOf } from '../credentials/directory.ts';
import { recoverSecrets } from '../credentials/from-hosts.ts';
import {
  assertAddedBucketIsDecided,
  assertFirewallFollowsHba,
  assertKeepsPassphrase,
  impliedProtectionNotes,
  newClusterSecrets,
  withImpliedProtection,
} from '../credentials/implied-protection.ts';
import { reconcileSecrets } from '../credentials/history.ts';
import { newerOnHosts, withAppliedRevisions } from '../credentials/revisions.ts';
import { loadSecrets } from '../credentials/store.ts';
import { type FileRecord, recordFiles } from '../installed/file-record.ts';
import { type Applied, appliedBefore } from '../installed/applied-file.ts';
import { type HostProbe, type Observation, type ObservedHost, ownFile, ownSystemId } from '../observe/facts.ts';
import { accessProblem, formerHosts, type Observer, readCluster, readFacts, readLeaving } from '../observe/observe.ts';
import { checkRunningReleases } from '../observe/oldest-release.ts';
import { neededPorts, probeHost } from '../observe/probe.ts';
import { virtualIpProblems } from '../observe/virtual-ip.ts';
import { checkOrigin, type OriginOptions } from './file-origin.ts';
import { planWithHealth } from './plan-with-health.ts';
import { buildIfMissing, findPackageFile, packageName, type PackageOptions } from './package-file.ts';
import { defaultsToQuorum } from '../plan/default-mode.ts';
import { planAfterExpiry } from '../plan/expired-certificates.ts';
import { firewallWarnings } from '../plan/firewall-checks.ts';
import { keptVersion, missingPackages, optionalPackages, withoutStaleOffers } from '../plan/install-steps.ts';
import { extensionPackages, type UpgradeChoices } from '../plan/major-upgrade.ts';
import { makePlan, type PlanInput } from '../plan/make-plan.ts';
import { identityProblems, postgresVersion, type Preflight, preflightProblems } from '../plan/preflight.ts';
import { missingDirectoryWarnings } from '../plan/repository-checks.ts';
import { aptQuery } from '../plan/source-steps.ts';
import type { Summary } from '../plan/plan-text.ts';
import { reviewAccess } from '../plan/access-review.ts';
import { type Plan, stepsOf } from '../plan/step.ts';
import { planSummary } from '../plan/summary.ts';
import { transitionOf } from '../plan/transition.ts';
import { compressesWal, lz4Problems } from '../plan/wal-compression.ts';
import {
  checkOwnVersion,
  faultWarnings,
  getsKornakFromApt,
  programVersions,
  type VersionFlags,
} from '../observe/versions.ts';
import { checkRecovery, withFence } from '../recover/fence.ts';
import { specDuring, specOnHosts } from '../observe/rebuild-record.ts';
import { fixedSettings } from '../render/blueprint.ts';
import { checkConfigs } from '../render/check-configs.ts';
import { finalBlueprint, KORNAK_PACKAGE } from '../render/host-setup.ts';
import { PATHS } from '../render/layout.ts';
import { smallestHardware } from '../../features/admin/tune/propose.ts';
import { pauseProblems } from '../plan/pause-problems.ts';
import { readPackageFile } from '../observe/read-package.ts';

export interface PlanOptions
  extends
    Pick<PlanInput, 'keepsOldLookup'>,
    PackageOptions,
    UpgradeChoices,
    VersionFlags,
    Pick<OriginOptions, 'allowOlderFile'> {
  readonly allowOlderSecrets?: boolean | undefined;
  /** The name of this machine in the file. */
  readonly local?: string | undefined;
  /** Files that count as if they were in the secrets directory. */
  readonly unsaved?: Secrets;
  /** Secrets that replace those of the hosts. An earlier plan has shown the warnings about the directory. */
  readonly replacing?: Secrets | undefined;
  /** For `--from-backup`. The hosts of the original do not count as leaving. */
  readonly rebuild?: Rebuild;
  /** The /config of the cluster to rebuild. */
  readonly savedConfig?: JsonRecord | undefined;
  readonly planner?: (input: PlanInput) => Plan;
}

export interface Prepared extends Pick<PlanInput, 'observation' | 'base'>, Summary {
  readonly plan: Plan;
  /** The record of the cluster file that the nodes get. */
  readonly record: FileRecord | undefined;
  readonly secretsDir: string;
  /** The file whose closing advice the user has seen. Undefined until an apply with this secrets directory has been completed. */
  readonly previous?: ClusterSpec | undefined;
  readonly executors?: Partial<Executors>;
}

/** Throws Refusal unless each host answers, and is the one that the file means. */
export async function readHosts(
  targets: readonly Host[],
  observer: Observer,
  terminal: Terminal,
): Promise<readonly ObservedHost[]> {
  terminal.progress('checking the hosts');
  const results = await Promise.all(targets.map((host) => readFacts(host, observer)));
  refuse(results.filter(isProblem), terminal);
  const hosts = results.filter((result) => 'facts' in result);
  refuse(
    hosts.flatMap((host) => [...identityProblems(host, hosts, observer.spec)]),
    terminal,
  );
  return hosts;
}

/** `added` are the secrets that only a new cluster gets. */
async function survey(
  options: PlanOptions,
  given: Observer,
  stored: Secrets,
  terminal: Terminal,
): Promise<Preflight & { readonly added: Secrets }> {
  const secretsDir = secretsDirOf(options.file, given.spec.name);
  const valuesOf = <Value>(results: readonly (Value | Problem)[]): readonly Value[] => {
    refuse(results.filter(isProblem), terminal);
    return results as readonly Value[];
  };
  const hosts = await readHosts(targetsOf(options, given.spec, stored, secretsDir), given, terminal);
  const written =
    options.rebuild === undefined ? specOnHosts(given.spec, hosts) : specDuring(given.spec, options.rebuild);
  // The directory may still list the original's hosts.
  const known = written.rebuild === undefined ? knownHosts(stored) : [];
  const former = formerHosts(hosts, known, written);
  if (options.local !== undefined && former.length > 0) throw new Refusal(SETUP_ERRORS.localRemoval());
  const leaving = valuesOf<Observation['leaving'][number]>(
    await Promise.all(former.map((host) => readLeaving(host, { ...given, spec: written }))),
  );
  const added = newClusterSecrets(written, [...hosts, ...leaving], stored);
  const spec = withImpliedProtection(written, [...hosts, ...leaving], new Map([...stored, ...added]));
  assertKeepsPassphrase(spec, hosts, stored);
  if (options.rebuild === undefined) assertAddedBucketIsDecided(spec, hosts, stored);
  assertFirewallFollowsHba(spec);
  const observer = { ...given, spec };
  checkRecovery([...hosts, ...leaving]);
  checkOwnVersion([...hosts, ...leaving], options);
  checkRunningReleases([...hosts, ...leaving]);
  const newer = newerOnHosts(stored, [...hosts, ...leaving]);
  if (newer.length > 0 && options.allowOlderSecrets !== true)
    throw new Refusal(TEAM_ERRORS.olderSecrets({ dir: secretsDir, names: newer.join(', ') }));
  const [version = 0] = valuesOf<number>([postgresVersion(spec, { hosts, leaving })]);
  const [recorded] = [...hosts, ...leaving].flatMap(({ facts }) => facts?.manifest?.fixed['postgresql.data_dir'] ?? []);
  const fixed = fixedSettings(spec, version, recorded);
  const probe = (host: ObservedHost) => probeOf(host, hosts, version, observer);
  const [live, ...probed] = await Promise.all([readCluster([...hosts, ...leaving], observer), ...hosts.map(probe)]);
  const observation = {
    hosts,
    leaving,
    ...live,
    wasCreated: leaving.some((host) => known.some((each) => isSameHost(each, host))),
  };
  return { spec, fixed, added, observation, probes: new Map(valuesOf<readonly [string, HostProbe]>(probed)) };
}

/** Changes nothing on a host. Throws Refusal if a check fails. */
export async function preparePlan(options: PlanOptions, given: Observer, terminal: Terminal): Promise<Prepared> {
  const secretsDir = secretsDirOf(options.file, given.spec.name);
  const stored = new Map([...(await loadSecrets(secretsDir, given.spec)), ...(options.unsaved ?? [])]);
  const prepared = await prepareWith({ secretsDir, stored }, options, given, terminal);
  const { plan, base, observation } = prepared;
  const ofAccess = reviewAccess(stepsOf(plan.stages), {
    spec: base.spec,
    version: base.fixed['postgresql.version'],
    catalog: observation.cluster?.catalog?.access,
    secretsDir,
    earlierSecrets: observation.hosts.some(({ facts }) => ownSystemId(facts) !== undefined) ? stored : new Map(),
  });
  return { ...prepared, warnings: [...prepared.warnings, ...ofAccess] };
}

async function prepareWith(
  { secretsDir, stored }: { readonly secretsDir: string; readonly stored: Secrets },
  options: PlanOptions,
  given: Observer,
  terminal: Terminal,
): Promise<Prepared> {
  const { spec, fixed, probes, added, observation: seen } = await survey(options, given, stored, terminal);
  const observer = { ...given, spec };
  const { record, warnings: ofFile } = await checkOrigin(options, spec, [...seen.hosts, ...seen.leaving], stored);
  const adoption = spec.rebuild
    ? undefined
    : await observeAdoption(seen, observer, fixed, secretLine(stored, 'superuser.password'));
  const observation = adoption === undefined ? seen : adoptedView(seen, adoption, fixed);
  const version = fixed['postgresql.version'];
  const lacking = observation.hosts
    .filter((host) => missingPackages(host, spec, version).includes(KORNAK_PACKAGE))
    .filter((host) => keptVersion(host, KORNAK_PACKAGE) === undefined)
    .find((host) => options.package !== undefined || !getsKornakFromApt(spec, probes.get(host.address)));
  const found = lacking && (await packageToCopy(lacking, options, observer, terminal));
  const surveyed = { spec, fixed, observation, probes };
  refuse(
    [
      ...preflightProblems(surveyed),
      ...lz4Problems(surveyed, observation.cluster?.config ?? options.savedConfig),
      ...pauseProblems(options.file, spec, observation.cluster?.config),
      ...(await virtualIpProblems(observation, observer)),
      ...(isProblem(found) ? [found] : []),
    ],
    terminal,
  );
  const applied = appliedBefore(seen, spec.text);
  const directory = { ...options, dir: secretsDir, stored: new Map([...stored, ...added]), record };
  const { base, warnings: ofSecrets } = await baseOf(surveyed, directory, applied, terminal);
  const common = { observation, base, secretsDir, record };
  const warnings = [
    ...ofSecrets,
    ...ofFile,
    ...faultWarnings(base, observation.hosts),
    ...firewallWarnings({ spec, observation, probes }),
    ...missingDirectoryWarnings(spec, observation),
    ...(added.size > 0 ? impliedProtectionNotes(spec, secretsDir) : []),
  ];
  const input = {
    observation,
    base,
    packageFile: isProblem(found) ? undefined : found,
    keepsOldLookup: options.keepsOldLookup,
    upgrade: options,
  };
  if (adoption !== undefined) {
    refuse(adoptionProblems(adoption, observation, base, secretsDir), terminal);
    const summary = [`Adopts the database on ${adoption.origin.name}. The notes above say what changes for it.`];
    return { ...common, summary, warnings, plan: planAdoption(adoption, input), executors: ADOPT_EXECUTORS };
  }
  const reviewed = await planWithHealth(options.planner ?? ordinaryPlan, input, observer);
  const summary = planSummary(reviewed.plan, { spec, observation, applied });
  const previous = seenBefore(applied, stored, spec);
  return { ...common, summary, previous, plan: reviewed.plan, warnings: [...warnings, ...reviewed.warnings] };
}

/** A rebuild may use the directory of its original. */
function seenBefore(applied: Applied, stored: Secrets, { rebuild }: ClusterSpec): ClusterSpec | undefined {
  return typeof applied === 'object' && rebuild === undefined && knownHosts(stored).length > 0
    ? applied.spec
    : undefined;
}

function ordinaryPlan(input: PlanInput): Plan {
  return withFence(planAfterExpiry(input, new Date()) ?? makePlan(input), input.observation);
}

async function baseOf(
  { spec, fixed, observation, probes }: Preflight,
  {
    dir,
    stored,
    replacing,
    record,
  }: PlanOptions & Pick<Prepared, 'record'> & { readonly dir: string; readonly stored: Secrets },
  applied: Applied,
  terminal: Terminal,
): Promise<Pick<Prepared, 'base' | 'warnings'>> {
  const seen = [...observation.hosts, ...observation.leaving];
  const hosts = transitionOf(spec, observation).hosts.map((host) => ({
    ...host,
    facts: seen.find((each) => isSameHost(each, host))?.facts,
  }));
  const previous = typeof applied === 'object' && !applied.isReconstructed ? applied.spec : spec;
  const { catalog } = observation.cluster ?? {};
  const isOld = (applied ?? spec.rebuild) !== undefined;
  const existingUsers = catalog
    ? Object.keys(catalog.roles)
    : previous.users.flatMap(({ name }) => (isOld ? name : []));
  const recovered = recoverSecrets(stored, previous, seen, spec);
  const directory = { spec, dir, stored: recovered, existingUsers };
  const completed = await completeSecrets({ ...directory, hosts, now: new Date() });
  const { secrets, warnings } = reconcileSecrets(
    completed,
    { ...directory, previous, hosts: seen, catalog },
    replacing,
  );
  if (replacing === undefined) warnings.forEach((text) => terminal.talk(`Warning: ${text}`));
  const nodes = observation.hosts.filter(({ roles }) => roles.includes('database')).map(({ facts }) => facts.hardware);
  const versions = new Map(hosts.map((host) => [host.name, programVersions(host, probes.get(host.address))]));
  const installedPool = seen.map(({ facts }) => ownFile(facts, PATHS.pgbouncer)).find((text) => text !== undefined);
  const base = {
    spec,
    fixed,
    secrets: spec.recipients.length === 0 ? secrets : withAppliedRevisions(secrets),
    versions,
    installedPool,
    compressesWal: compressesWal({ spec, fixed, observation, probes }),
    defaultsToQuorum: defaultsToQuorum(spec, observation),
    fileRecords: recordFiles(record, spec.text ?? '', hosts),
    hardware: nodes.length === 0 ? undefined : smallestHardware(nodes),
  };
  checkConfigs(finalBlueprint(base));
  return { base, warnings: replacing === undefined ? warnings : [] };
}

async function probeOf(
  host: ObservedHost,
  hosts: readonly ObservedHost[],
  version: number,
  { spec, shellFor }: Observer,
): Promise<readonly [string, HostProbe] | Problem> {
  const needed = [...missingPackages(host, spec, version), ...extensionPackages(host, version)];
  const packages = [...needed, ...optionalPackages(host)];
  const result = await probeHost(shellFor(host), neededPorts(host, hosts, spec), aptQuery(host, spec, packages));
  return 'kind' in result ? accessProblem(host, result) : [host.address, withoutStaleOffers(result, needed.length > 0)];
}

function targetsOf({ local }: PlanOptions, { hosts }: ClusterSpec, stored: Secrets, dir: string): readonly Host[] {
  if (local === undefined) return hosts;
  const index = hosts.findIndex(({ name }) => name === local);
  const names = hosts.map(({ name }) => name);
  if (index < 0) throw new Refusal(SETUP_ERRORS.unknownHost({ name: local, names: names.join(', ') }));
  if (index > 0 && !stored.has('ca.crt'))
    throw new Refusal(SETUP_ERRORS.secretsNotShared({ dir, first: names[0] ?? '' }));
  return hosts.slice(index, index + 1);
}

/** Throws Refusal if `--package` names a file that setup cannot install. */
export async function packageToCopy(
  host: ObservedHost,
  options: PlanOptions,
  observer: Observer,
  terminal: Terminal,
): Promise<string | Problem> {
  const { architecture } = host.facts;
  await buildIfMissing(options, architecture, terminal);
  const name = options.package ?? packageName(architecture);
  const path = findPackageFile(options, architecture);
  if (path === undefined) return SETUP_ERRORS.noPackageFile({ host: hostLabel(host), name });
  // Any other file has this kornakctl's version in its name.
  if (options.package !== undefined) await readPackageFile(path, host, observer);
  return path;
}

function isProblem(value: unknown): value is Problem {
  return typeof value === 'object' && value !== null && 'hint' in value;
}

/** Shows all problems at once, so that the user can fix them in one go. */
function refuse(problems: readonly Problem[], terminal: Terminal): void {
  const [first, second] = problems;
  if (first === undefined) return;
  if (second === undefined) throw new Refusal(first);
  for (const problem of problems) terminal.talk(formatProblem(problem));
  throw new Refusal(
    SETUP_ERRORS.checksFailed({
      count: problems.length,
      codes: [...new Set(problems.map(({ code }) => code))].join(', '),
    }),
  );
}
