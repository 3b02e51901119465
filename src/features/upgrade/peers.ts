// Calls from one member to another, or to another feature of its own.
import { callFeature, type FeatureCall } from '../../client/feature-client.ts';
import { UPGRADE_ERRORS } from '../../errors/features/upgrade.ts';
import { deadlineIn, poll } from '../../system/deadline.ts';
import { Refusal } from '../../system/refusal.ts';
import type { Site } from './journal.ts';
import type { MemberStep, StepResults } from './protocol.ts';

/** A member answers within this time, with or without a result. So a dead one is noticed soon, however long the step is. */
export const ANSWER_MS = 5_000;
const CALL_MS = 65_000;

export function callOn<Body>({ context }: Site, name: string, call: FeatureCall): Promise<Body> {
  const member = context.cluster().view?.members.find((each) => each.name === name);
  if (member === undefined)
    return Promise.reject(new Refusal(UPGRADE_ERRORS.step({ member: name, detail: 'its agent is not running' })));
  return callFeature<Body>(context, member, { budgetMs: CALL_MS, ...call });
}

export async function askMember<Step extends MemberStep>(
  site: Site,
  name: string,
  body: Step,
  budgetMs: number,
): Promise<StepResults[Step['step']]> {
  const call = {
    feature: 'upgrade',
    method: 'POST',
    path: '/member',
    body,
    budgetMs: Math.min(budgetMs, 3 * ANSWER_MS),
  } as const;
  const ask = async () => (await callOn<{ result?: StepResults[Step['step']] }>(site, name, call)).result;
  const result = await poll(ask, 1, deadlineIn(site.context.clock, budgetMs, site.signal));
  if (result !== undefined) return result;
  site.signal.throwIfAborted();
  throw new Refusal(UPGRADE_ERRORS.step({ member: name, detail: `"${body.step}" timed out` }));
}
