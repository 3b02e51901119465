import type { PrimaryStatus } from '../../model/local-postgres.ts';
import type { Memory } from '../../model/memory.ts';
import type { DecisionLevel, Step } from '../../model/plan.ts';
import type { Context, HeldLease } from '../context/context.ts';
import type { EventDraft } from '../context/ruling.ts';

/** A primary that holds the lease, with a view of etcd that includes its own term. */
export interface Leading {
  readonly ctx: Context;
  readonly held: HeldLease;
  readonly primary: PrimaryStatus;
}

/** One part of the leader's routine work that is due now. */
export interface Task {
  readonly why: string;
  readonly level?: DecisionLevel | undefined;
  readonly steps: readonly Step[];
  readonly memory?: Partial<Memory>;
  readonly events?: readonly EventDraft[];
  readonly soon?: boolean;
  /** Members whose status to query. */
  readonly probe?: readonly string[];
}

/** The most severe level among the tasks. undefined is INFO. */
export function levelOfTasks(tasks: readonly Task[]): DecisionLevel | undefined {
  const levels = new Set(tasks.map(({ level }) => level));
  return (['ERROR', 'WARNING', undefined, 'DEBUG'] as const).find((level) => levels.has(level));
}
