import type { ClusterEvent } from '../model/event.ts';
import { type Memory, revised } from '../model/memory.ts';
import type { Observation } from '../model/observation.ts';
import type { Decision, PeerAddress, Plan } from '../model/plan.ts';
import { type Context, makeContext, type Rule, type Ruling, toEvent } from './context/context.ts';
import { LIMITS } from './context/limits.ts';
import { note } from './memory/note.ts';
import { archiveUse, leaderTimeline, withHolding } from './plan/archive-use.ts';
import { callbacksDue } from './plan/callbacks.ts';
import { failsafeEvents } from './plan/failsafe-events.ts';
import { heartbeatOf } from './plan/heartbeat.ts';
import { withOutageNotice } from './plan/outage-notice.ts';
import { peersToAsk } from './plan/peers-to-ask.ts';
import { releaseReportedOnce } from './plan/report-once.ts';
import { situationOf } from './plan/situation-of.ts';
import { noteStreamingPeers } from './questions/election/lost-streams.ts';
import { leaderToWatch } from './questions/election/revocable.ts';
import { noteSuspicion, untilSilentMs } from './questions/election/suspicion.ts';
import { serverToInspect } from './questions/election/unguarded-leader.ts';
import { noteLink } from './questions/leader/broken-link.ts';
import { noteLockout } from './questions/leader/locked-out.ts';
import { boundByStartMs, grantVerdict } from './questions/lease/failsafe.ts';
import { mayBeReplaced } from './questions/lease/isolation.ts';
import { leaseVerdict } from './questions/lease/verdict.ts';
import { publication } from './questions/member-key/member-data.ts';
import { noteSlots } from './questions/member-key/slot-report.ts';
import { noteMachineHandover } from './questions/server/machine-fault.ts';
import { checkWork, noteAskedCheck, noteOpenCheck } from './questions/server/successor-check.ts';
import { noteReportedSuspicion } from './rules/election/spare-replicas.ts';
import { noteMissedVoters } from './rules/leader/rejected.ts';
import { withReplayTarget } from './rules/operator/before-stop.ts';
import { untilRestartMs } from './rules/operator/restart.ts';
import { FALLBACK, RULES } from './rules.ts';

function firstMatch(ctx: Context): { rule: Rule; ruling: Ruling } {
  for (const rule of RULES) {
    const ruling = rule.match(ctx);
    if (ruling !== undefined) return { rule, ruling: withOutageNotice(ctx, ruling) };
  }
  return { rule: FALLBACK, ruling: { why: FALLBACK.title } };
}

interface Outputs {
  readonly published: NonNullable<Memory['published']>;
  readonly probe: readonly PeerAddress[];
  readonly calls: NonNullable<Plan['callbacks']>;
}

function planOf(ctx: Context, after: Context, ruling: Ruling, { published, probe, calls }: Outputs): Plan {
  // The lease keeper accepts only a recent verdict, so a leader must decide often.
  const quietMs = ctx.obs.lease.kind === 'held' ? LIMITS.primaryQuietMs : ctx.config.loopWaitMs;
  const wakeInMs = Math.min(
    ruling.wakeInMs ?? quietMs,
    quietMs,
    untilRestartMs(ctx) ?? quietMs,
    boundByStartMs(ctx) ?? quietMs,
    untilSilentMs(ctx) ?? quietMs,
    ctx.mem.openCheck === undefined ? quietMs : LIMITS.nudgeMs,
  );
  return {
    steps: ruling.steps ?? [],
    verdict: leaseVerdict(ctx, after),
    grant: grantVerdict(after, ruling.steps ?? []),
    heartbeat: heartbeatOf(after, ruling.steps ?? []),
    ...(mayBeReplaced(ctx) && { mayBeReplaced: true }),
    watch: leaderToWatch(ctx),
    publish: published.data,
    probe,
    inspect: serverToInspect(ctx),
    ...checkWork(ctx),
    archive: archiveUse(ctx),
    leaderTimeline: leaderTimeline(ctx),
    callbacks: calls,
    wakeMs: ctx.nowMs + wakeInMs,
  };
}

/** Runs after the other memory updates, because it depends on them. */
function withSuspicion(ctx: Context): Context {
  const mem = revised(ctx.mem, {
    suspicion: noteSuspicion(ctx),
    suspicionReportedMs: noteReportedSuspicion(ctx),
    streamingPeers: noteStreamingPeers(ctx),
    link: noteLink(ctx),
    askedCheck: noteAskedCheck(ctx),
    openCheck: noteOpenCheck(ctx),
    lockedOutMs: noteLockout(ctx),
    machineHandover: noteMachineHandover(ctx),
    ...noteMissedVoters(ctx),
  });
  return mem === ctx.mem ? ctx : { ...ctx, mem };
}

/** Pure and total: the same observation and memory always give the same decision. */
export function decide(obs: Observation, before: Memory): Decision {
  const noted = note(obs, before);
  const ctx = withReplayTarget(withHolding(withSuspicion(makeContext(obs, noted.memory))));
  const { rule, ruling } = firstMatch(ctx);
  const mem = revised(ctx.mem, ruling.memory ?? {});
  const after = mem === ctx.mem ? ctx : makeContext(obs, mem);
  const published = publication(after);
  const callbacks = callbacksDue(after);
  const probe = peersToAsk(ctx, ruling);
  const startsJob = ruling.steps?.some((step) => step.kind === 'startJob') === true;
  const reported = releaseReportedOnce(ctx.mem, ruling);
  const events: ClusterEvent[] = [
    ...noted.events.map((draft) => toEvent(ctx, before.jobRule ?? rule.id, draft)),
    ...[...failsafeEvents(ctx), ...reported.events].map((draft) => toEvent(ctx, rule.id, draft)),
  ];
  return {
    plan: planOf(ctx, after, ruling, { published, probe, calls: callbacks.calls }),
    memory: revised(mem, {
      published,
      callbacks: callbacks.reported,
      gaveSettings: ruling.memory?.appliedConfig !== undefined,
      releaseReported: reported.releaseReported,
      failsafeReportedMs: ctx.held?.failsafeSinceMs,
      slots: noteSlots(after),
      jobRule: startsJob ? rule.id : mem.jobRule,
      probedMs: probe.length > 0 ? ctx.nowMs : mem.probedMs,
    }),
    rule: rule.id,
    why: ruling.why,
    level: ruling.level,
    problem: ruling.problem,
    situation: situationOf(ctx),
    events,
  };
}
