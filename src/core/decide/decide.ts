import type { ClusterEvent } from '../model/event.ts';
import { type Memory, revised } from '../model/memory.ts';
import type { Observation } from '../model/observation.ts';
import type { Decision, PeerAddress, Plan } from '../model/plan.ts';
import { callbacksDue } from './callbacks.ts';
import { type Context, makeContext, type Rule, type Ruling, toEvent } from './context.ts';
import { LIMITS } from './limits.ts';
import { boundByStartMs, grantVerdict } from './failsafe/failsafe.ts';
import { failsafeEvents } from './failsafe/failsafe-events.ts';
import { publication } from './member-data.ts';
import { note } from './memory/note.ts';
import { archiveUse, leaderTimeline, withHolding } from './failover/archive-use.ts';
import { peersToAsk } from './failover/peers-to-ask.ts';
import { withReplayTarget } from './server/rules-before-stop.ts';
import { untilRestartMs } from './server/rules-restart.ts';
import { noteLink } from './server/broken-link.ts';
import { checkWork, noteAskedCheck, noteOpenCheck } from './server/successor-check.ts';
import { situationOf } from './situation-of.ts';
import { noteSlots } from './slots/note-slots.ts';
import { releaseReportedOnce } from './memory/report-once.ts';
import { heartbeatOf } from './lease/heartbeat-of.ts';
import { leaderToWatch } from './failover/revocable.ts';
import { noteSuspicion, untilSilentMs } from './failover/suspicion.ts';
import { noteStreamingPeers } from './failover/lost-streams.ts';
import { serverToInspect } from './failover/unguarded-leader.ts';
import { withOutageNotice } from './failover/outage-notice.ts';
import { leaseVerdict } from './lease/verdict.ts';
import { FALLBACK, RULES } from './rules.ts';
import { mayBeReplaced } from './lease/isolation.ts';
import { noteReportedSuspicion } from './failover/rules-spare-replicas.ts';
import { noteLockout } from './server/locked-out.ts';
import { noteMachineHandover } from './server/machine-fault.ts';
import { noteMissedVoters } from './leader/rules-rejected.ts';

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
