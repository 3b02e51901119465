// The questions before a switchover or failover, in the order in which patronictl asks them.
import type { ClusterView, FailoverRequest } from '../../../core/model/cluster.ts';
import { isNeverLeader } from '../../../core/model/tags.ts';
import { scheduledTime } from '../../scheduled-time.ts';
import { Refusal } from '../../../system/refusal.ts';
import type { Terminal } from '../../terminal/terminal.ts';
import { replayWarnings } from './replay-warning.ts';
import { CTL_ERRORS } from '../../../errors/ctl.ts';

export type Action = 'switchover' | 'failover';

export interface ManualFailoverOptions {
  readonly cluster: string | undefined;
  readonly leader: string | undefined;
  readonly candidate: string | undefined;
  readonly scheduled: string | undefined;
  readonly isForced: boolean;
}

export interface Confirmed {
  readonly request: FailoverRequest;
}

export interface PromptContext {
  readonly cluster: string;
  readonly view: ClusterView;
  readonly isStandbyCluster: boolean;
  readonly terminal: Terminal;
}

/** Builds the request, prompting for missing values and for confirmation. Throws Refusal if it is invalid or declined. */
export async function confirmedRequest(
  action: Action,
  options: ManualFailoverOptions,
  asking: PromptContext,
): Promise<Confirmed> {
  const leader = action === 'switchover' ? await leaderFor(options, asking) : undefined;
  const candidate = await candidateFor(action, options, asking);
  const question = (example: string): string => `When should the switchover take place (e.g. ${example} ) `;
  const schedule = { ...options, action: 'switchover', question, view: asking.view } as const;
  const scheduledAt = action === 'switchover' ? await scheduledTime(schedule, asking) : undefined;
  // Today's lag says nothing about a scheduled switchover.
  if (scheduledAt === undefined)
    for (const warning of replayWarnings(asking.view, candidate)) asking.terminal.talk(warning);
  if (!options.isForced) await confirm(action, scheduledAt, asking);
  return {
    request: {
      ...(leader === undefined ? {} : { leader }),
      ...(candidate === undefined ? {} : { candidate }),
      ...(scheduledAt === undefined ? {} : { scheduledAt }),
    },
  };
}

async function leaderFor(options: ManualFailoverOptions, asking: PromptContext): Promise<string> {
  const { view, cluster, terminal, isStandbyCluster } = asking;
  const current = view.leader?.name;
  if (current === undefined) throw new Refusal(CTL_ERRORS.noLeader());
  const title = isStandbyCluster ? 'Standby Leader' : 'Primary';
  const named = options.leader ?? (options.isForced ? current : await terminal.ask(title, current));
  if (named !== current) throw new Refusal(CTL_ERRORS.notTheLeader({ name: named, cluster, leader: current }));
  return named;
}

async function candidateFor(
  action: Action,
  options: ManualFailoverOptions,
  asking: PromptContext,
): Promise<string | undefined> {
  const { view, cluster, terminal } = asking;
  const candidates = view.members
    .filter(({ name, data }) => name !== view.leader?.name && !isNeverLeader(data.tags))
    .map(({ name }) => name);
  if (candidates.length === 0) throw new Refusal(CTL_ERRORS.noCandidates({ action }));
  const names = candidates.join(', ');
  const given =
    options.candidate ?? (options.isForced ? '' : await terminal.ask(`Candidate ${listed(candidates)}`, ''));
  const candidate = given === '' ? undefined : given;
  if (candidate === undefined) {
    if (action === 'failover') throw new Refusal(CTL_ERRORS.candidateRequired({ names }));
    return undefined;
  }
  if (candidate === view.leader?.name) throw new Refusal(CTL_ERRORS.alreadyLeader({ name: candidate, cluster, names }));
  if (!candidates.includes(candidate))
    throw new Refusal(CTL_ERRORS.invalidCandidate({ name: candidate, cluster, names }));
  if (action === 'failover' && !options.isForced) await confirmAsynchronous(candidate, asking);
  return candidate;
}

function listed(names: readonly string[]): string {
  return `[${names.map((name) => `'${name}'`).join(', ')}]`;
}

/** An asynchronous replica may lack acknowledged commits. */
async function confirmAsynchronous(candidate: string, { view, terminal }: PromptContext): Promise<void> {
  const isVoter = view.sync.value.voters.some((voter) => voter.toLowerCase() === candidate.toLowerCase());
  if ((view.config.value?.synchronousMode ?? 'off') === 'off' || isVoter) return;
  const agreed = await terminal.confirm(`Are you sure you want to failover to the asynchronous node ${candidate}?`);
  if (!agreed) throw new Refusal(CTL_ERRORS.failoverDeclined({ action: 'failover' }));
}

async function confirm(
  action: Action,
  scheduledAt: string | undefined,
  { cluster, view, terminal }: PromptContext,
): Promise<void> {
  const demoting = view.leader === undefined ? '' : `, demoting current leader ${view.leader.name}`;
  const what =
    scheduledAt === undefined
      ? `${action} cluster ${cluster}${demoting}`
      : `schedule ${action} of cluster ${cluster} at ${scheduledAt}${demoting}`;
  if (!(await terminal.confirm(`Are you sure you want to ${what}?`)))
    throw new Refusal(CTL_ERRORS.failoverDeclined({ action }));
}
