// One cycle of the HA loop. To predict what a member does next, read rules/priority.ts from the top.
// docs/internals/architecture.md describes the folders here, and which may import which.
import type { ClusterEvent } from '../model/event.ts';
import { type Memory, revised } from '../model/memory.ts';
import type { Observation } from '../model/observation.ts';
import type { Decision } from '../model/plan.ts';
import { makeContext } from './context/context.ts';
import { toEvent } from './context/ruling.ts';
import { noteSlots } from './memory/note-slots.ts';
import { updateMemory } from './memory/update.ts';
import { callbacksDue } from './plan/callbacks.ts';
import { failsafeEvents } from './plan/failsafe-events.ts';
import { withOutageNotice } from './plan/outage-notice.ts';
import { peersToAsk } from './plan/peers-to-ask.ts';
import { planOf } from './plan/plan.ts';
import { publication } from './plan/publication.ts';
import { releaseReportedOnce } from './plan/report-once.ts';
import { situationOf } from './plan/situation-of.ts';
import { firstMatch } from './rules/priority.ts';

/** Pure and total: the same observation and memory always give the same decision. */
export function decide(obs: Observation, before: Memory): Decision {
  // 1. Update the memory from the observation.
  const { ctx, events: noted } = updateMemory(obs, before);

  // 2. Find the first rule that matches. Its ruling has the steps, and what to remember about them.
  const { rule, ruling: matched } = firstMatch(ctx);
  const ruling = withOutageNotice(ctx, matched);
  const mem = revised(ctx.mem, ruling.memory ?? {});
  const after = mem === ctx.mem ? ctx : makeContext(obs, mem);

  // 3. Make the plan, and remember what it publishes and reports.
  const published = publication(after);
  const callbacks = callbacksDue(after);
  const probe = peersToAsk(ctx, ruling);
  const startsJob = ruling.steps?.some((step) => step.kind === 'startJob') === true;
  const reported = releaseReportedOnce(ctx.mem, ruling);
  const events: ClusterEvent[] = [
    ...noted.map((draft) => toEvent(ctx, before.jobRule ?? rule.id, draft)),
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
