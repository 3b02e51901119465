import type { ClusterEvent } from '../model/event.ts';
import { type Memory, revised } from '../model/memory.ts';
import type { Observation } from '../model/observation.ts';
import type { Decision } from '../model/plan.ts';
import { type Context, makeContext } from './context/context.ts';
import { type Rule, type Ruling, toEvent } from './context/ruling.ts';
import { withHolding } from './memory/note-election.ts';
import { noteSlots } from './memory/note-slots.ts';
import { note } from './memory/note.ts';
import { withReplayTarget, withSuspicion } from './memory/update.ts';
import { callbacksDue } from './plan/callbacks.ts';
import { failsafeEvents } from './plan/failsafe-events.ts';
import { withOutageNotice } from './plan/outage-notice.ts';
import { peersToAsk } from './plan/peers-to-ask.ts';
import { planOf } from './plan/plan.ts';
import { publication } from './plan/publication.ts';
import { releaseReportedOnce } from './plan/report-once.ts';
import { situationOf } from './plan/situation-of.ts';
import { FALLBACK, RULES } from './rules.ts';

function firstMatch(ctx: Context): { rule: Rule; ruling: Ruling } {
  for (const rule of RULES) {
    const ruling = rule.match(ctx);
    if (ruling !== undefined) return { rule, ruling: withOutageNotice(ctx, ruling) };
  }
  return { rule: FALLBACK, ruling: { why: FALLBACK.title } };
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
