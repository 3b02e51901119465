import { z } from 'zod';
import { recordFromJson } from '../../../core/layout/fields.ts';
import { DASHBOARD_ERRORS } from '../../../errors/features/dashboard.ts';
import { Refusal } from '../../../system/refusal.ts';
import type { Action, Plan } from '../protocol.ts';

const NAME = z.string().min(1).max(256);

const ACTION = z.discriminatedUnion('kind', [
  z.object({ kind: z.literal('switchover'), leader: NAME, candidate: NAME, prepares: z.boolean().optional() }),
  z.object({ kind: z.literal('restart'), isPendingOnly: z.boolean(), prepares: z.boolean().optional() }),
  z.object({ kind: z.literal('reinitialize'), member: NAME }),
  z.object({ kind: z.literal('pause') }),
  z.object({ kind: z.literal('resume') }),
  z.object({ kind: z.literal('continue-alone'), leader: NAME }),
  z.object({ kind: z.literal('backup'), type: z.enum(['full', 'diff', 'incr']) }),
  z.object({
    kind: z.literal('session'),
    signal: z.enum(['cancel', 'end']),
    member: NAME,
    pid: z.int().min(1),
    startedAt: NAME,
    queryStartedAt: NAME.optional(),
    transactionStartedAt: NAME.nullish(),
    waitsForStandby: z.boolean(),
  }),
  z.object({ kind: z.literal('edit-config'), yaml: z.string(), revision: z.int() }),
]);

/** The plan that the user has seen. An action runs only with it. */
const CONFIRMED = z.object({
  confirmed: z.object({ steps: z.array(z.string()), warnings: z.array(z.string()) }).optional(),
});

export type ActionRequest = Action & { readonly confirmed?: Pick<Plan, 'steps' | 'warnings'> | undefined };

/** Parses a request body. Throws Refusal if it is not an action. */
export function actionFrom(body: string): ActionRequest {
  const { data, error } = ACTION.and(CONFIRMED).safeParse(recordFromJson(body));
  if (data !== undefined) return data;
  const detail = error.issues.map(({ path, message }) => `${path.join('.') || 'body'}: ${message}`).join('; ');
  throw new Refusal(DASHBOARD_ERRORS.invalidRequest({ detail }));
}
