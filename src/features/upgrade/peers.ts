// Calls from one member to another, or to another feature of its own.
import { z } from 'zod';
import type { SchemaOf } from '../../client/endpoint.ts';
import { callFeature, type FeatureCall } from '../../client/feature-client.ts';
import { UPGRADE_ERRORS } from '../../errors/features/upgrade.ts';
import { deadlineIn, poll } from '../../system/deadline.ts';
import { Refusal } from '../../system/refusal.ts';
import { UPGRADE_API } from './api.ts';
import type { UpgradingMember } from './journal.ts';
import { type MemberStep, STEP_RESULTS, type StepResults } from './protocol.ts';

/** A member answers within this time, with or without a result. So a dead one is noticed soon, however long the step is. */
export const ANSWER_MS = 5_000;
const CALL_MS = 65_000;

export function callOn<Body>({ context }: UpgradingMember, name: string, call: FeatureCall<Body>): Promise<Body> {
  const member = context.cluster().view?.members.find((each) => each.name === name);
  if (member === undefined)
    return Promise.reject(new Refusal(UPGRADE_ERRORS.step({ member: name, detail: 'its agent is not running' })));
  return callFeature(context, member, { budgetMs: CALL_MS, ...call });
}

const RESULTS: { readonly [Name in keyof StepResults]: SchemaOf<StepResults[Name]> } = STEP_RESULTS.shape;

export async function askMember<Name extends keyof StepResults>(
  local: UpgradingMember,
  name: string,
  body: MemberStep & { readonly step: Name },
  budgetMs: number,
): Promise<StepResults[Name]> {
  const schema: SchemaOf<StepResults[Name]> = RESULTS[body.step];
  const call = {
    ...UPGRADE_API.step,
    body,
    response: z.object({ result: schema.optional() }),
    budgetMs: Math.min(budgetMs, 3 * ANSWER_MS),
  };
  const ask = async () => (await callOn(local, name, call)).result;
  const result = await poll(ask, 1, deadlineIn(local.context.clock, budgetMs, local.signal));
  if (result !== undefined) return result;
  local.signal.throwIfAborted();
  throw new Refusal(UPGRADE_ERRORS.step({ member: name, detail: `"${body.step}" timed out` }));
}
