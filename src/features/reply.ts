// The replies of feature routes.
import type { FeatureReply } from '../core/model/feature-messages.ts';
import type { TaskRecord } from '../core/model/task.ts';
import type { Problem } from '../errors/problem.ts';

export type Reply<Body> = FeatureReply<Body | Problem>;

export function ok<Body>(body: Body): FeatureReply<Body> {
  return { status: 200, body };
}

export function accepted(task: TaskRecord): FeatureReply<TaskRecord> {
  return { status: 202, body: task };
}

export function refused(status: number, { code, message, hint }: Problem): FeatureReply<Problem> {
  return { status, body: { code, message, hint } };
}
