// The replies of feature routes.
import type { FeatureReply } from '../core/model/feature-messages.ts';
import type { TaskRecord } from '../core/model/task.ts';
import type { Problem } from '../errors/problem.ts';

export function ok(body: unknown): FeatureReply {
  return { status: 200, body };
}

export function accepted(task: TaskRecord): FeatureReply {
  return { status: 202, body: task };
}

export function refused(status: number, { code, message, hint }: Problem): FeatureReply {
  return { status, body: { code, message, hint } };
}
