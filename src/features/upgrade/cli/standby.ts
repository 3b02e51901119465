// `kornakctl upgrade --to` on a standby cluster. WAL cannot cross major versions, so it is cloned again from its upgraded source.
import { callFeature } from '../../../client/feature-client.ts';
import { followsLeader } from '../../../client/members/roles.ts';
import { COPY_WITHIN_MS } from '../../../client/operations/reinit.ts';
import { PARENT_VARIABLE } from '../../../client/operator-identity.ts';
import { memberNames } from '../../../client/read-cluster.ts';
import type { ClusterView, Member } from '../../../core/model/cluster.ts';
import { confirmPlan, print } from '../../../ctl/confirm-plan.ts';
import { CTL_ERRORS } from '../../../errors/ctl.ts';
import { UPGRADE_ERRORS } from '../../../errors/features/upgrade.ts';
import { Refusal } from '../../../system/refusal.ts';
import { unknownTarget } from '../check/version-changes.ts';
import type { UpgradeRequest } from '../protocol.ts';
import { FOLLOW_SOURCE, type SourceStep } from '../standby/api.ts';

type Command = Parameters<typeof print>[0] & {
  readonly cluster: string;
  readonly view: ClusterView;
  readonly flags: { readonly rehearse?: boolean };
};

const STEP_MS = 60_000;
const POLL_MS = 500;
/** How long the members may go on without a clone or a start that lasts. */
const IDLE_MS = 120_000;
/** A failing clone or start ends sooner. */
const LASTING_MS = 30_000;

export async function upgradeStandby(command: Command, request: UpgradeRequest): Promise<void> {
  const { session, cluster, view, flags } = command;
  const { to } = request;
  if (request.keep !== undefined || flags.rehearse === true)
    throw new Refusal(UPGRADE_ERRORS.usage({ reason: '--keep and --rehearse do not apply to a standby cluster' }));
  const obstacle = view.members.length === 0 ? CTL_ERRORS.noMembers({ cluster }) : unknownTarget(request);
  if (obstacle !== undefined) throw new Refusal(obstacle);
  const everywhere = (step: SourceStep['step'], confirmed?: string) => {
    const call = {
      ...FOLLOW_SOURCE,
      body: { step, to, bin_dir: request.bin_dir, system_id: confirmed },
      budgetMs: STEP_MS,
    };
    return Promise.all(view.members.map((member) => callFeature(session, member, call)));
  };
  await session.dcs.operations(cluster).check({ kind: 'upgrade', parent: process.env[PARENT_VARIABLE] || undefined });
  const reports = await everywhere('check');
  const systemId = reports[0]?.system_id;
  const warnings = reports.flatMap((report) => report.warnings);
  const isReplaced = systemId !== view.initialize.value && Boolean(view.initialize.value);
  const lines = isReplaced
    ? [
        `${cluster} is a standby cluster, so it is cloned again from its source, which runs PostgreSQL ${to}. It keeps its configuration.`,
        `These members stop, and move their data aside as for "kornakctl reinit": ${memberNames(view.members)}.`,
        'Until the first clone is complete, the cluster serves no reads and cannot be promoted.',
        ...warnings.map((text) => `Warning: ${text}`),
      ]
    : [`${cluster} has no data to replace. The command waits until it streams from its source.`];
  const plan = { to, warnings, members: isReplaced ? view.members.map(({ name }) => ({ name, action: 'clone' })) : [] };
  const question = `Upgrade standby cluster ${cluster}?`;
  const shown = { lines, document: plan, question, declined: UPGRADE_ERRORS.notConfirmed() };
  if (!(await confirmPlan(shown, command.flags, session.terminal))) return;
  await everywhere('prepare', systemId);
  await everywhere('commit', systemId);
  session.terminal.talk('The members continue even if you interrupt the command. Run it again to wait for them.');
  await awaitClones(
    command,
    (now) => now.initialize.value === systemId && (!isReplaced || now.term.revision > view.revision),
  );
  const result = { outcome: 'upgraded', version: to, notes: [] };
  print(command, [`Standby cluster ${cluster} runs PostgreSQL ${to}, and streams from its source.`], { plan, result });
}

function isWorking({ data }: Member): boolean {
  return (
    data.state === 'creating replica' || data.state === 'starting' || data.replicationState === 'in archive recovery'
  );
}

async function awaitClones({ session, cluster, view }: Command, isNew: (now: ClusterView) => boolean): Promise<void> {
  const { terminal, dcs } = session;
  const startedMs = terminal.now().getTime();
  let idleAtMs = startedMs;
  let workedAtMs = startedMs;
  for (;;) {
    const { view: now } = await dcs.read(cluster);
    const nowMs = terminal.now().getTime();
    const done = now.members.filter(({ data }) => isNew(now) && followsLeader(data));
    const names = memberNames(view.members.filter(({ name }) => !done.some((member) => member.name === name)));
    terminal.progress(names === '' ? undefined : `cloning ${names}`);
    if (names === '') return;
    if (!now.members.some(isWorking)) idleAtMs = nowMs;
    else if (nowMs - idleAtMs > LASTING_MS) workedAtMs = nowMs;
    if (idleAtMs - workedAtMs > IDLE_MS || nowMs - startedMs > COPY_WITHIN_MS)
      throw new Refusal(CTL_ERRORS.reinitTimeout({ names, seconds: Math.round((nowMs - startedMs) / 1000) }));
    await terminal.sleep(POLL_MS);
  }
}
