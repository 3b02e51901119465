// switchover --to-cluster and --abandon.
import { loadCtlConfig } from '../../../client/ctl-config.ts';
import {
  type ClusterSwitchPlan,
  planClusterSwitch,
  type SwitchClusters,
} from '../../../client/operations/cluster-switch-plan.ts';
import {
  abandonClusterSwitch,
  findClusterSwitch,
  runClusterSwitch,
  type SwitchRequest,
} from '../../../client/operations/cluster-switch.ts';
import { prepareStop } from '../../../client/operations/preparation.ts';
import { namedCluster, readExisting } from '../../../client/read-cluster.ts';
import { type Pair, serverAddresses, slotIn } from '../../../core/cluster-switch/review.ts';
import { type ClusterSwitch, standbySectionOf, unfinishedSwitch } from '../../../core/model/cluster-switch.ts';
import { sizeText } from '../../../core/model/units.ts';
import { CLUSTER_SWITCH_ERRORS } from '../../../errors/cluster-switch.ts';
import { CTL_ERRORS } from '../../../errors/ctl.ts';
import { Refusal } from '../../../system/refusal.ts';
import { localStamp } from '../../output/local-time.ts';
import { printedMembers } from '../../output/print-members.ts';
import { confirmPlan, endDryRun } from '../../confirm-plan.ts';
import { realSession } from '../../real-session.ts';
import { preparationIn, runFromTerminal } from '../../run-operation.ts';
import type { Session } from '../../session.ts';
import type { Terminal } from '../../terminal/terminal.ts';
import { timeoutMsOf } from '../../time-options.ts';
import type { SwitchoverFlags } from './command.ts';

const TIMEOUT_MS = 60_000;
const declined = CTL_ERRORS.failoverDeclined({ action: 'switchover' });

export async function switchToCluster(
  cluster: string | undefined,
  flags: SwitchoverFlags,
  session: Session,
  open = openClusters,
): Promise<number> {
  const { terminal } = session;
  const name = namedCluster(cluster, session);
  if (flags.abandon === true) return abandon(name, flags, session);
  if (flags.toCluster === undefined) throw new Refusal(CLUSTER_SWITCH_ERRORS.needsFile());
  const timeoutMs = timeoutMsOf(flags.timeout, TIMEOUT_MS);
  const given = await open(name, flags.toCluster, session);
  const isCancelling = flags.cancel === true;
  const request =
    flags.resume === true || isCancelling
      ? await findClusterSwitch(given, isCancelling)
      : await confirmedPlan(given, flags, terminal);
  const { source, target } = request.clusters;
  if (flags.dryRun === true)
    return endDryRun(terminal, `${isCancelling ? 'cancel' : 'carry out'} the switchover to ${target.label}`);
  const onWarning = (message: string): void => terminal.talk(`Warning: ${message}`);
  const onSwitched = (pair: Pair, record: ClusterSwitch): void => printSwitched(pair, record, terminal);
  await runFromTerminal(terminal, (run) => runClusterSwitch(request, { ...run, timeoutMs, onWarning, onSwitched }));
  const outcome = isCancelling
    ? `The switchover is cancelled, and ${source.label} is the primary cluster`
    : `Successfully switched over to ${target.label}; ${source.label} streams from it`;
  terminal.out(`${localStamp(terminal.now())} ${outcome}`);
  return 0;
}

/** The environment and the global options describe this cluster, so they do not apply to the other. */
async function openClusters(name: string, file: string, session: Session): Promise<SwitchClusters> {
  const { terminal } = session;
  const options = { configFile: file, dcsUrl: undefined, isInsecure: false };
  const config = await loadCtlConfig(options, {}, (line) => terminal.talk(`Warning: ${line}`));
  const { scope } = config;
  if (scope === undefined) throw new Refusal(CLUSTER_SWITCH_ERRORS.noScope({ file }));
  const client = await realSession(config, terminal, session.isStrict);
  return {
    source: { name, label: scope === name ? `${name} (this cluster)` : name, client: session },
    target: { name: scope, label: scope === name ? `${scope} (${file})` : scope, client },
  };
}

async function confirmedPlan(
  clusters: SwitchClusters,
  flags: SwitchoverFlags,
  terminal: Terminal,
): Promise<SwitchRequest> {
  const { host, port } = flags;
  const address = { ...(host && { host }), ...(port && { port }) };
  const plan = await planClusterSwitch(clusters, address, terminal).finally(() => terminal.progress(undefined));
  for (const { label, view } of [plan.source, plan.target])
    terminal.table(printedMembers({ cluster: label, view, format: 'pretty' }));
  for (const line of planLines(plan)) terminal.out(line);
  for (const warning of plan.warnings) terminal.talk(`Warning: ${warning}`);
  const question = `Are you sure you want to move the primary role from ${plan.source.label} to ${plan.target.label}?`;
  // The caller ends a dry run.
  if (flags.dryRun !== true && (await confirmPlan({ question, declined }, flags, terminal)) && flags.prepare === true) {
    const { name: cluster, client } = clusters.source;
    await prepareStop({ cluster, view: plan.source.view }, client, preparationIn(terminal));
  }
  return { clusters, record: plan.record };
}

function planLines({
  source,
  target,
  record,
  lagBytes,
  lostSlots,
  sharedStanza,
}: ClusterSwitchPlan): readonly string[] {
  const { host, port } = record.reverse;
  const slot = slotIn(record.reverse);
  const upstream = `${String(host)} port ${String(port)}, ${slot === undefined ? 'without a slot' : `with slot ${slot}`}`;
  const steps = [
    `Check that ${record.primary} can log in to ${target.label} for replication.`,
    `Demote ${source.label}. Writes stop, and the clients of ${record.primary} are disconnected.`,
    `Promote ${target.label} once it has replayed all WAL. It is ${sizeText(lagBytes)} behind now.`,
    `Make ${source.label} follow ${upstream}.`,
    ...(sharedStanza === undefined ? [] : [`Let ${target.label} take over backup stanza ${sharedStanza}.`]),
  ];
  return [
    'Plan:',
    ...steps.map((step, index) => `  ${index + 1}. ${step}`),
    `Logical slots that will be lost: ${lostSlots.join(', ') || 'none'}`,
  ];
}

function printSwitched({ source, target }: Pair, { primary }: ClusterSwitch, terminal: Terminal): void {
  const servers = serverAddresses(target.view);
  const hosts = servers.map(({ host }) => host);
  const ports = servers.map(({ port }) => port);
  terminal.out(`${localStamp(terminal.now())} ${target.label} is now the primary cluster`);
  terminal.out(
    `Move the clients now. Point them, or their DNS name, to the proxies of ${target.label}, or connect with:`,
  );
  terminal.out(`  host=${hosts.join(',')} port=${ports.join(',')} target_session_attrs=read-write`);
  if (source.view.leader?.name !== primary)
    terminal.talk(
      `Warning: ${primary} no longer leads ${source.label}. If it failed before it had sent its last WAL, "kornakctl divergence" will show that WAL when it rejoins.`,
    );
}

async function abandon(name: string, flags: SwitchoverFlags, session: Session): Promise<number> {
  const { terminal } = session;
  const record = unfinishedSwitch((await readExisting(name, session)).view);
  if (record === undefined) throw new Refusal(CLUSTER_SWITCH_ERRORS.noSwitch());
  terminal.talk(
    'Warning: the other cluster is not asked. It may be a primary cluster, and either cluster may have commits that the other lacks.',
  );
  const action = `abandon the switchover in ${name}`;
  if (!(await confirmPlan({ action, question: `Are you sure you want to ${action}?`, declined }, flags, terminal)))
    return 0;
  await runFromTerminal(terminal, (run) => abandonClusterSwitch({ name, label: name, client: session }, run));
  terminal.out(
    standbySectionOf(record) === undefined
      ? `The switchover is abandoned. ${name} is a primary cluster. If it shares a backup stanza, fence the other cluster and run "kornakctl backup take-over".`
      : `The switchover is abandoned. ${name} is a standby cluster. To promote it, fence the other cluster and run "kornakctl promote-cluster".`,
  );
  return 0;
}
