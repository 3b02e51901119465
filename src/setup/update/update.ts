// `kornakctl setup update`.
import { networkInterfaces } from 'node:os';
import { ownVersion } from '../../client/own-version.ts';
import type { Terminal } from '../../ctl/terminal/terminal.ts';
import { ADOPT_ERRORS } from '../../errors/features/adopt.ts';
import { CTL_ERRORS } from '../../errors/ctl.ts';
import { SETUP_ERRORS } from '../../errors/features/setup.ts';
import { KornakError } from '../../errors/kornak-error.ts';
import { Refusal } from '../../system/refusal.ts';
import { executePlan } from '../apply/execute-plan.ts';
import { recorded } from '../apply/recorded.ts';
import { type Host, hostLabel, hostsWith } from '../cluster-file/cluster-spec.ts';
import { readClusterFile } from '../cluster-file/read-cluster-file.ts';
import type { ObservedHost } from '../observe/facts.ts';
import { type Observer, readFacts } from '../observe/observe.ts';
import { checkInstalledReleases } from '../observe/oldest-release.ts';
import { type Plan, type Stage, stepsOf } from '../plan/step.ts';
import { buildIfMissing, findPackageFile, packageName } from '../reconcile/package-file.ts';
import { runDoctor } from '../reconcile/plan-and-apply.ts';
import { confirmPlan } from '../../ctl/confirm-plan.ts';
import { runningVersion } from '../plan/major-upgrade.ts';
import { planLines } from '../plan/plan-text.ts';
import { identityProblems } from '../plan/preflight.ts';
import { withImpliedProtection } from '../credentials/implied-protection.ts';
import { specOnHosts } from '../observe/rebuild-record.ts';
import { withConnections } from '../remote/connections.ts';
import { KORNAK_PACKAGE } from '../render/host-setup.ts';
import { PATHS } from '../render/layout.ts';
import type { FixedSettings } from '../render/manifest.ts';
import { UPDATE_EXECUTORS } from './actions.ts';
import type { UpdateHost } from './input.ts';
import { withExtensions } from './machine.ts';
import { readHealth, readMachine, readSoftware, type UpdateContext } from './observe.ts';
import { compareVersions, needsFileFor, programsOn, selectPrograms } from './packages.ts';
import { planUpdate, type UpdatePlan } from './plan.ts';
import { switchoverWarnings } from '../observe/switchover-warnings.ts';
import { type PackageFile, readPackageFile } from '../observe/read-package.ts';
import type { UpdateOptions } from './command.ts';

export async function update(file: string, options: UpdateOptions, terminal: Terminal): Promise<number> {
  const written = await readClusterFile(file);
  return withConnections(written.ssh, false, async (shellFor) => {
    terminal.progress('checking the hosts');
    const { spec, hosts, fixed } = await readHosts({ spec: written, shellFor });
    const context = { spec, fixed, shellFor, prepares: options.prepare };
    terminal.progress('looking for new versions');
    const plan = await preparePlan(hosts, { ...options, file }, context, terminal);
    for (const line of updateLines(plan)) terminal.out(line);
    const asked = { question: `Update ${spec.name}?`, declined: SETUP_ERRORS.updateDeclined() };
    if (plan.stages.length === 0) return options.dryRun === true ? 0 : assertComplete(plan);
    if (!(await confirmPlan(asked, options, terminal))) return 0;
    await runUpdate(plan, context, terminal);
    const [node] = hostsWith('database', hosts);
    if (node !== undefined && !(await runDoctor(node, true, shellFor, terminal)))
      throw new KornakError(SETUP_ERRORS.unhealthy({ host: hostLabel(node) }));
    assertComplete(plan);
    terminal.out(`\nUpdated ${spec.name}. "kornakctl setup plan" shows whether the new versions have new settings.`);
    return 0;
  });
}

/** Returns the exit code. Throws Refusal if a package was missing. */
function assertComplete({ omissions }: PreparedUpdate): number {
  if (omissions.length > 0) throw new Refusal(CTL_ERRORS.updateIncomplete({ detail: omissions.join(' ') }));
  return 0;
}

/** Whether the cluster can do without a host is judged from the file, so the file must describe the cluster as it is. */
export async function readHosts(
  observer: Observer,
): Promise<{ spec: Observer['spec']; hosts: readonly ObservedHost[]; fixed: FixedSettings }> {
  const hosts = (await Promise.all(observer.spec.hosts.map((host) => readFacts(host, observer)))).map((host) => {
    if ('code' in host) throw new Refusal(host);
    return host;
  });
  checkInstalledReleases(hosts);
  const spec = withImpliedProtection(specOnHosts(observer.spec, hosts), hosts);
  const layoutOf = (all: readonly Host[]): string =>
    all
      .flatMap((host) => host.roles.map((role) => `${hostLabel(host)} ${role}`))
      .toSorted()
      .join();
  const version = runningVersion({ hosts, leaving: [] });
  const [fixed] = hosts.map((host) => {
    const [problem] = identityProblems(host, hosts, spec);
    if (problem !== undefined) throw new Refusal(problem);
    const { manifest } = host.facts;
    const hasVirtualIp = host.roles.includes('proxy') && spec.proxy.virtualIp !== undefined;
    if (manifest?.files.includes(PATHS.keepalived) !== hasVirtualIp || layoutOf(manifest.hosts) !== layoutOf(hosts))
      throw new Refusal(SETUP_ERRORS.notApplied({ host: hostLabel(host) }));
    if (version !== undefined && version !== manifest.fixed['postgresql.version'])
      throw new Refusal(SETUP_ERRORS.notApplied({ host: hostLabel(host) }));
    if (host.facts.files.has(PATHS.adoption))
      throw new Refusal(ADOPT_ERRORS.unfinished({ reason: 'an update would restart PostgreSQL' }));
    return manifest.fixed;
  });
  if (fixed === undefined) throw new Error('a cluster file has at least one host');
  return { spec, hosts, fixed };
}

type Request = UpdateOptions & { readonly file: string };
type PreparedUpdate = UpdatePlan & { readonly omissions: readonly string[] };

async function preparePlan(
  seen: readonly ObservedHost[],
  request: Request,
  context: UpdateContext,
  terminal: Terminal,
): Promise<PreparedUpdate> {
  const { spec, fixed } = context;
  const { only, all: isWholeMachine, reboot = false, allowDowntime = false } = request;
  const major = fixed['postgresql.version'];
  const selected = selectPrograms(only, major);
  const installed = hostsWith('database', seen).flatMap(({ facts }) =>
    isWholeMachine ? [...facts.packages.keys()] : [],
  );
  const programs = withExtensions(selected, installed, major);
  const hosts = await Promise.all(
    seen.map(async (host) => ({
      ...host,
      software: await readSoftware(host, isWholeMachine ? programs : programsOn(host, programs, spec, major), context),
      machine: isWholeMachine ? await readMachine(host, context) : undefined,
    })),
  );
  for (const { facts, software } of hosts)
    if (request.package === undefined && needsFileFor(ownVersion(), software.packages.get(KORNAK_PACKAGE)))
      await buildIfMissing({ file: request.file, force: request.force }, facts.architecture, terminal);
  const files = await packageFiles(hosts, request, context);
  const ownAddresses = Object.values(networkInterfaces()).flatMap((all = []) => all.map(({ address }) => address));
  const health = await readHealth(context);
  const plan = planUpdate({ spec, hosts, programs, files, ownAddresses, reboot, allowDowntime, health });
  const primary = stepsOf(plan.stages).find(({ kind }) => kind === 'switchover')?.host;
  const losses = primary === undefined ? [] : await switchoverWarnings(primary, context);
  const omissions = missingFileNotes(hosts, files);
  return { ...plan, omissions, notes: [...omissions, ...plan.notes, ...losses] };
}

/** Names the hosts that stay behind this kornakctl, because neither apt nor a file has its version. */
export function missingFileNotes(hosts: readonly UpdateHost[], files: readonly PackageFile[]): readonly string[] {
  const behind = hosts.filter(
    ({ facts, software }) =>
      needsFileFor(ownVersion(), software.packages.get(KORNAK_PACKAGE)) &&
      !files.some(({ architecture }) => architecture === facts.architecture),
  );
  return [...new Set(behind.map(({ facts }) => facts.architecture))].map((architecture) => {
    const names = behind.filter(({ facts }) => facts.architecture === architecture).map(({ name }) => name);
    return `Kornak is NOT updated to ${ownVersion()} on ${names.join(', ')}, because ${packageName(architecture)} was not found. Put that file beside the cluster file, or name it with --package.`;
  });
}

/** A file that was only found is ignored if the hosts have, or can get, a newer version. */
async function packageFiles(
  all: readonly UpdateHost[],
  request: Request,
  context: UpdateContext,
): Promise<readonly PackageFile[]> {
  const hosts = all.filter(({ software }) => software.packages.has(KORNAK_PACKAGE));
  const states = hosts.flatMap(({ software }) => software.packages.get(KORNAK_PACKAGE) ?? []);
  const architectures = [...new Set(hosts.map(({ facts }) => facts.architecture))];
  const paths = request.package ?? architectures.flatMap((each) => findPackageFile({ file: request.file }, each) ?? []);
  const files: PackageFile[] = [];
  for (const path of paths) {
    const refusal = (reason: string): Refusal => new Refusal(SETUP_ERRORS.badPackageFile({ path, reason }));
    if (hosts[0] === undefined) throw refusal('--only leaves kornak out');
    const file = await readPackageFile(path, hosts[0], context);
    const rivals = states.flatMap(({ installed, available }) => [installed, ...(request.package ? [] : available)]);
    const newer = rivals.find((version) => compareVersions(version, file.version) > 0);
    if (!architectures.includes(file.architecture)) throw refusal(`no host has the architecture ${file.architecture}`);
    if (newer === undefined) files.push(file);
    else if (request.package) throw refusal(`it has version ${file.version}, and ${newer} is installed`);
  }
  return files;
}

function updateLines(plan: UpdatePlan): readonly string[] {
  const list = (title: string, lines: readonly string[]): readonly string[] =>
    lines.length === 0 ? [] : [title, ...lines.map((line) => `   ${line}`)];
  return [
    ...list('New versions:', plan.versions),
    ...planLines({ ...plan, notes: [] }, false),
    ...(plan.stages.length === 0
      ? ['Nothing to update.']
      : list('Connections that will be closed:', plan.dropped.length === 0 ? ['none'] : plan.dropped)),
    ...planLines({ ...plan, stages: [] }, false),
  ];
}

/** A node holds the operation's record, and cannot do so while it reboots. If all nodes reboot, the last one gets a record of its own. */
export async function runUpdate(plan: Plan, base: UpdateContext, terminal: Terminal): Promise<void> {
  const nodes = hostsWith('database', base.spec.hosts);
  const warn = (text: string): void => terminal.talk(`Warning: ${text}`);
  const context = { ...base, nodes, warn, executors: UPDATE_EXECUTORS, secrets: new Map<string, string>() };
  const holderFor = (stages: readonly Stage[]): Host | undefined =>
    nodes.find(({ name }) => !stepsOf(stages).some(({ kind, host }) => kind === 'reboot' && host.name === name));
  const parts = holderFor(plan.stages) ? [plan.stages] : [plan.stages.slice(0, -1), plan.stages.slice(-1)];
  let finished = 0;
  for (const stages of parts) {
    const names = new Set(stepsOf(stages.filter(({ isParallel }) => !isParallel)).map(({ host }) => host.name));
    const part = { ...plan, stages, count: { finished, total: stepsOf(plan.stages).length } };
    const holder = holderFor(stages);
    if (holder === undefined) warn('other operations will not see this update, because the only node reboots');
    const request = { ...context, detail: `update ${[...names].join(', ')}`.trim(), mayRepair: false };
    await recorded(part, holder, request, (operation) => executePlan(part, context, terminal, operation));
    finished += stepsOf(stages).length;
  }
}
