import type { Job } from '../model/job.ts';
import type { Context, Rule } from './context/context.ts';

export type LaterRules = () => readonly Rule[];

/** The job that would start now without the calling rule. */
export function nextJob(ctx: Context, laterRules: LaterRules): Job | undefined {
  for (const rule of laterRules()) {
    const ruling = rule.match(ctx);
    if (ruling !== undefined) return ruling.steps?.find((step) => step.kind === 'startJob')?.job;
  }
  return undefined;
}
