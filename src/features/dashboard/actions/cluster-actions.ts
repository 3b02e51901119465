// The actions that change members: switchover, rolling restart, reinitialize, pause and resume.
import { whyNoPrimary } from '../../../core/explain/no-primary.ts';
import { tryRead } from '../../../client/read-cluster.ts';
import { manualFailover } from '../../../ctl/commands/failover/manual-failover.ts';
import { replayWarnings } from '../../../ctl/commands/failover/replay-warning.ts';
import { pause } from '../../../ctl/commands/pause/pause.ts';
import type { PauseAction } from '../../../client/operations/pause.ts';
import { reinit } from '../../../ctl/commands/reinit/reinit.ts';
import { type MemberState, nextStep } from '../../../ctl/commands/restart/next-step.ts';
import { rollingRestart, rollingWarnings } from '../../../ctl/commands/restart/rolling-restart.ts';
import { assertRestartable, promotableStandbys } from '../../../ctl/commands/restart/wait-until-healthy.ts';
import { CTL_ERRORS } from '../../../errors/ctl.ts';
import { DASHBOARD_ERRORS } from '../../../errors/features/dashboard.ts';
import { Refusal } from '../../../system/refusal.ts';
import { shellQuote } from '../../../system/shell-quote.ts';
import { type ActionDefinition, type ActionSession, memberNamed, type PlanFacts, succeed } from './definition.ts';

const LEADERSHIP = 'leadership';
const POLL_MS = 500;
const LEADER_POLLS = 1_200;

export function switchoverAction(cluster: string, leader: string, candidate: string): ActionDefinition {
  return {
    title: `Switchover from ${leader} to ${candidate}`,
    command: `kornakctl switchover ${shellQuote(cluster)} --leader ${shellQuote(leader)} --candidate ${shellQuote(candidate)}`,
    resource: LEADERSHIP,
    plan({ view, overview }) {
      const current = view.leader?.name;
      if (current === undefined) throw new Refusal(CTL_ERRORS.noLeader());
      if (current !== leader) throw new Refusal(CTL_ERRORS.notTheLeader({ name: leader, cluster, leader: current }));
      if (!overview.candidates.includes(candidate))
        throw new Refusal(DASHBOARD_ERRORS.unfitCandidate({ name: candidate }));
      return {
        steps: [
          `Stop PostgreSQL on ${leader}. Clients that connect to it directly are disconnected.`,
          `Wait until ${candidate} has received all WAL, so that no commit is lost.`,
          `Promote ${candidate}. Writes are possible again from this moment.`,
          `Start ${leader} as a replica of ${candidate}.`,
        ],
        warnings: replayWarnings(view, candidate).map((text) => text.replaceAll(/^Warning: |\n[^]*/g, '')),
      };
    },
    async run(session) {
      const options = { cluster, leader, candidate, scheduled: undefined, isForced: true };
      await succeed(manualFailover('switchover', options, session), session);
      await awaitLeader(candidate, session);
    },
  };
}

/** The command returns when the leader lock has moved or, if the leader's REST API is unreachable, when its request is in etcd. */
async function awaitLeader(candidate: string, session: ActionSession): Promise<void> {
  for (let polls = 0; polls < LEADER_POLLS; polls += 1) {
    const reading = await tryRead(session.scope, session);
    if ('view' in reading && reading.view.leader?.name === candidate && whyNoPrimary(reading.view) === undefined)
      return;
    session.terminal.progress(`waiting for the promotion of ${candidate}`);
    await session.terminal.sleep(POLL_MS);
  }
  throw new Refusal(DASHBOARD_ERRORS.actionFailed({ detail: `${candidate} has not been promoted within 10 minutes` }));
}

export function restartAction(cluster: string, isPending: boolean): ActionDefinition {
  return {
    title: isPending ? 'Rolling restart of members with a pending restart' : 'Rolling restart',
    command: `kornakctl restart ${shellQuote(cluster)} --rolling${isPending ? ' --pending' : ''}`,
    resource: LEADERSHIP,
    plan(facts) {
      const { view, overview } = facts;
      if (view.leader === undefined) throw new Refusal(CTL_ERRORS.noLeader());
      assertRestartable(view);
      const unhealthy = overview.members.filter(({ name, level }) => level !== 'ok' && memberNamed(view, name));
      return {
        steps: restartSteps(facts, isPending),
        warnings: [
          ...unhealthy.map(({ name, state }) => `${name} is ${state}. The restart waits up to 5 minutes for it.`),
          ...rollingWarnings(view),
        ],
      };
    },
    // The plan lists every member, so an interrupted run is not resumed.
    run: (session) =>
      succeed(
        rollingRestart({ cluster, isPending, isForced: true, ignoresEarlierRun: true, timeout: undefined }, session),
        session,
      ),
  };
}

/** Plays the command's own choice of steps through to the end. */
function restartSteps({ view, overview }: PlanFacts, isPending: boolean): readonly string[] {
  const promotable = promotableStandbys(view).map(({ name }) => name);
  let states: readonly MemberState[] = view.members.map(({ name, data }) => ({
    name,
    leads: name === overview.leader,
    mayLead: promotable.includes(name),
    isVoter: view.sync.value.voters.includes(name),
    startedAt: '',
    pending: data.pendingRestart && (data.pendingRestartReason ?? {}),
  }));
  const done = new Set<string>();
  const isDue = ({ name, pending }: MemberState): boolean => !done.has(name) && (!isPending || pending !== undefined);
  const steps: string[] = [];
  for (let step = nextStep(states, isDue); step !== undefined; step = nextStep(states, isDue)) {
    const { kind, name, why } = step;
    steps.push(
      kind === 'switchover'
        ? `Switch over from ${name} to the best replica, which restarts ${name}. Writes pause briefly.`
        : `Restart ${name} (${why}), and wait until the cluster is healthy.`,
    );
    done.add(name);
    states = states.map((state) => (state.name === name ? { ...state, pending: undefined } : state));
  }
  return steps;
}

export function reinitializeAction(cluster: string, member: string): ActionDefinition {
  return {
    title: `Reinitialize ${member}`,
    command: `kornakctl reinit ${shellQuote(cluster)} ${shellQuote(member)} --wait`,
    resource: `member ${member}`,
    plan({ view, overview }) {
      if (view.leader === undefined) throw new Refusal(CTL_ERRORS.noLeader());
      if (member === view.leader.name || memberNamed(view, member) === undefined)
        throw new Refusal(CTL_ERRORS.noMatchingMember({ role: 'replica' }));
      const isLast = overview.candidates.length === 1 && overview.candidates[0] === member;
      return {
        steps: [
          `Stop PostgreSQL on ${member} and move its data directory aside.`,
          `Copy the database to ${member} again. For a large database this can take hours.`,
          `Start ${member} as a replica.`,
        ],
        warnings: isLast ? [`${member} is the only replica that can take over now.`] : [],
      };
    },
    run: (session) =>
      succeed(
        reinit({ cluster, members: [member], isForced: false, fromLeader: false, waits: true }, session),
        session,
      ),
  };
}

export function pauseAction(cluster: string, action: PauseAction): ActionDefinition {
  const isPause = action === 'pause';
  return {
    title: isPause ? 'Pause automatic failover' : 'Resume automatic failover',
    command: `kornakctl ${action} ${shellQuote(cluster)} --wait`,
    resource: 'pause',
    plan({ view }) {
      if ((view.config.value?.paused ?? false) === isPause)
        throw new Refusal(isPause ? CTL_ERRORS.alreadyPaused() : CTL_ERRORS.notPaused());
      return {
        steps: [
          isPause
            ? 'Turn maintenance mode on. PostgreSQL keeps running on every member.'
            : 'Turn maintenance mode off. The agents start, stop and promote PostgreSQL again as needed.',
          'Wait until every member has seen the change.',
        ],
        warnings: isPause ? ['If the primary fails during maintenance mode, no replica is promoted.'] : [],
      };
    },
    run: (session) => succeed(pause(action, { cluster, waits: true }, session), session),
  };
}
