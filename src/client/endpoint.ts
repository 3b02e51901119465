// Declares where a feature's route is and what it answers. Its handler, its callers and the OpenAPI document share the declaration.
// A response schema must accept what the previous release sends, so a field that is added later is optional.
import { z } from 'zod';
import type { FeatureName } from '../config/features/index.ts';
import type { FeatureRequest } from '../core/model/feature-messages.ts';
import type { TaskRecord } from '../core/model/task.ts';

export type DeepReadonly<T> = T extends object ? { readonly [Key in keyof T]: DeepReadonly<T[Key]> } : T;

/** The type of a response. Responses are checked and never transformed, so it is the schema's input. */
export type Shape<Schema extends z.ZodType> = DeepReadonly<z.input<Schema>>;
export type SchemaOf<Body> = z.ZodType<unknown, Body>;

export interface FeatureEndpoint<Body = unknown> {
  readonly feature: FeatureName;
  readonly method: FeatureRequest['method'];
  /** Relative to /kornak/FEATURE. A segment such as `:id` is a parameter. */
  readonly path: string;
  readonly response: SchemaOf<Body>;
}

/** A route that starts a task. */
export interface TaskEndpoint<Result = unknown> extends FeatureEndpoint<TaskRecord> {
  readonly result: SchemaOf<Result>;
}

/** Whether the issue is only an enumeration value that a newer member has added. Parse with `reportInput`. */
export function isNewValue(issue: z.core.$ZodIssue): boolean {
  return issue.code === 'invalid_value' && issue.values.length > 1 && typeof issue.input === 'string';
}

export const PROBLEM = z
  .object({ code: z.templateLiteral(['KN', z.number()]), message: z.string(), hint: z.string() })
  .meta({ id: 'Problem' });

export const TASK: SchemaOf<TaskRecord> = z
  .object({
    // Later versions keep these fields.
    version: z.int() as SchemaOf<1>,
    id: z.string(),
    kind: z.string(),
    member: z.string(),
    state: z.enum(['running', 'succeeded', 'failed', 'cancelled', 'interrupted']),
    started_at: z.string(),
    ended_at: z.string().exactOptional(),
    progress: z
      .object({
        phase: z.string(),
        fraction: z.number().optional(),
        detail: z.string().optional(),
        waiting_for: z.string().optional(),
      })
      .exactOptional(),
    result: z.unknown().optional(),
    problem: PROBLEM.exactOptional(),
  })
  .meta({ id: 'Task' });

interface Declarations {
  readonly endpoint: <Body>(
    method: FeatureEndpoint['method'],
    path: string,
    response: SchemaOf<Body>,
  ) => FeatureEndpoint<DeepReadonly<Body>>;
  readonly task: <Result>(path: string, result: SchemaOf<Result>) => TaskEndpoint<DeepReadonly<Result>>;
}

export function endpointsOf(feature: FeatureName): Declarations {
  const asReadonly = <Body>(schema: SchemaOf<Body>) => schema as SchemaOf<DeepReadonly<Body>>;
  return {
    endpoint: (method, path, response) => ({ feature, method, path, response: asReadonly(response) }),
    task: (path, result) => ({ feature, method: 'POST', path, response: TASK, result: asReadonly(result) }),
  };
}
