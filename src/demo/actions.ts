// Performs the action for a script statement or a key press.
import { setTimeout as sleep } from 'node:timers/promises';
import { deadlineIn, within } from '../system/deadline.ts';
import { PROCESS_CLOCK } from '../system/process-clock.ts';
import type { DemoCluster } from './demo-cluster.ts';
import type { DemoMember } from './member.ts';
import { requestSwitchover } from './member-report.ts';
import { type Action, type Fault, FAULTS } from './script.ts';
import { upgradeToNewest } from './upgrade.ts';

export interface ActionContext {
  readonly cluster: DemoCluster;
  readonly restapiPassword: string;
  readonly report: (source: string, text: string) => void;
  /** Ends a wait early. */
  readonly signal: AbortSignal;
}

const LEADER_WITHIN_MS = 30_000;
const COMMANDS_WITHIN_MS = 600_000;
const POLL_MS = 100;

export async function perform(action: Action, context: ActionContext): Promise<void> {
  if (action.kind === 'wait') return waitFor(action.seconds, context.signal);
  const { kind } = action;
  if (isFault(kind)) return injectFault(kind, context);
  switch (kind) {
    case 'restore':
      return restore(context);
    case 'switchover':
      return switchOver(context);
    case 'back-up':
      return onLeader(kind, context, (leader) => context.cluster.backups.backUp(leader, context.signal));
    case 'drop-table':
      return onLeader(kind, context, (leader) => context.cluster.backups.dropTable(leader));
    case 'drop-index':
      return onLeader(kind, context, async (leader) => context.cluster.slowQuery.start(leader));
    case 'upgrade':
      return upgrade(context);
    case 'quit':
      return;
  }
}

function isFault(kind: string): kind is Fault {
  return FAULTS.some((fault) => fault === kind);
}

async function waitFor(seconds: number, signal: AbortSignal): Promise<void> {
  await sleep(seconds * 1_000, undefined, { signal }).catch(() => undefined);
}

async function injectFault(fault: Fault, context: ActionContext): Promise<void> {
  const leader = await findLeader(context);
  if (leader === undefined) return context.report('demo', `${fault}: no leader was found`);
  context.report('you', `${fault}: ${leader.name}`);
  const faults: Readonly<Record<Fault, () => Promise<void> | void>> = {
    'kill-leader': () => leader.killNode(),
    'kill-postgres': () => leader.node.killPostgres(),
    'kill-agent': () => leader.killAgent(),
    'freeze-leader': () => leader.freeze(),
  };
  await faults[fault]();
}

async function switchOver(context: ActionContext): Promise<void> {
  const leader = await findLeader(context);
  if (leader === undefined) return context.report('demo', 'switchover: no leader was found');
  context.report('you', `switchover from ${leader.name}`);
  const answer = await requestSwitchover(leader.place, context.restapiPassword);
  context.report(leader.name, answer);
}

async function restore(context: ActionContext): Promise<void> {
  const { cluster, report } = context;
  const down = cluster.members.filter(({ harm }) => harm !== 'none');
  if (down.length > 0) report('you', `restore: ${down.map(({ name }) => name).join(', ')}`);
  await Promise.all(down.map((member) => member.restore()));
  if (cluster.backups.isTableDropped)
    await onLeader('restore', context, (leader) => cluster.backups.restoreTable(leader));
  else if (down.length === 0) report('you', 'restore: nothing was taken down');
}

async function upgrade(context: ActionContext): Promise<void> {
  const { cluster, report } = context;
  if (cluster.backups.isTableDropped) return report('demo', 'upgrade: restore the table first');
  await onLeader('upgrade', context, async (leader) => {
    if (await upgradeToNewest(leader, report)) cluster.backups.forgetBackup();
  });
}

/** Stops waiting for the work when the demo is interrupted. */
async function onLeader(
  word: string,
  context: ActionContext,
  work: (leader: DemoMember['node']) => Promise<void>,
): Promise<void> {
  const leader = await findLeader(context);
  if (leader === undefined) return context.report('demo', `${word}: no leader was found`);
  await within(work(leader.node), deadlineIn(PROCESS_CLOCK, COMMANDS_WITHIN_MS, context.signal));
}

/** Waits for a single primary that has no injected fault. undefined on timeout. */
async function findLeader({ cluster, signal }: ActionContext): Promise<DemoMember | undefined> {
  const deadlineMs = performance.now() + LEADER_WITHIN_MS;
  while (!signal.aborted && performance.now() < deadlineMs) {
    const { primaries } = await cluster.topology();
    const leader = cluster.members.find(({ name }) => name === primaries[0]);
    if (primaries.length === 1 && leader?.harm === 'none') return leader;
    await sleep(POLL_MS);
  }
  return undefined;
}
