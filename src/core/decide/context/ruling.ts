// What a rule is, what it returns, and the parts from which rulings are built.
import { type Problem, problemFields } from '../../../errors/problem.ts';
import type { ClusterEvent, EventKind } from '../../model/event.ts';
import type { Job } from '../../model/job.ts';
import type { Memory } from '../../model/memory.ts';
import type { DecisionLevel, Step } from '../../model/plan.ts';
import type { RuleId } from '../../model/rule.ts';
import type { Context } from './context.ts';

/** A catalog entry as the text, log level and error code of a ruling. */
type Explanation = Pick<Ruling, 'why' | 'level' | 'problem'>;

export type Evidence = Readonly<Record<string, string | number | boolean | null>>;

export interface EventDraft {
  readonly kind: EventKind;
  readonly text: string;
  readonly evidence?: Evidence;
  /** The log level, if it differs from the usual one for this kind of event. */
  readonly level?: ClusterEvent['level'];
  /** The catalog entry that `text` describes. */
  readonly problem?: Problem | undefined;
}

/** The result of a rule that matched. */
export interface Ruling {
  readonly why: string;
  /** The log level of `why`; INFO if absent. DEBUG is for routine work, and for what an event already says. */
  readonly level?: DecisionLevel | undefined;
  /** The catalog entry that `why` describes. Its code and hint go to the log and to `kornakctl explain`. */
  readonly problem?: Problem | undefined;
  readonly steps?: readonly Step[];
  readonly memory?: Partial<Memory>;
  readonly events?: readonly EventDraft[];
  /** Members whose status is to be requested. */
  readonly probe?: readonly string[];
  /** Decide again after this time at the latest, if no event comes first. */
  readonly wakeInMs?: number;
}

/** The first rule whose `match` returns a ruling decides. Ids are stable and never reused, and adjacent rules may share one. */
export interface Rule {
  readonly id: RuleId;
  readonly title: string;
  readonly match: (ctx: Context) => Ruling | undefined;
}

export type LaterRules = () => readonly Rule[];

export function asError(problem: Problem): Explanation {
  return { why: problem.message, level: 'ERROR', problem };
}

export function asWarning(problem: Problem): Explanation {
  return { why: problem.message, level: 'WARNING', problem };
}

/** For a ruling whose event already logs the problem. */
export function asDebug(problem: Problem): Explanation {
  return { why: problem.message, level: 'DEBUG', problem };
}

/** For places that hold only one string, such as the member key. */
export function withHint({ message, hint }: Problem): string {
  return `${message}; ${hint}`;
}

export function startJob(ctx: Context, job: Job, withinMs: number): Step {
  return { kind: 'startJob', job, deadlineMs: ctx.nowMs + withinMs };
}

export function toEvent(ctx: Context, rule: RuleId, draft: EventDraft): ClusterEvent {
  return {
    kind: draft.kind,
    member: ctx.me,
    wallAt: ctx.obs.wallAt,
    atMs: ctx.nowMs,
    rule,
    text: draft.text,
    evidence: draft.evidence ?? {},
    ...(draft.level && { level: draft.level }),
    ...(draft.problem && problemFields(draft.problem)),
  };
}

/** The job that would start now without the calling rule. */
export function nextJob(ctx: Context, laterRules: LaterRules): Job | undefined {
  for (const rule of laterRules()) {
    const ruling = rule.match(ctx);
    if (ruling !== undefined) return ruling.steps?.find((step) => step.kind === 'startJob')?.job;
  }
  return undefined;
}
