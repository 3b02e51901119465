import type { Member } from '../../../core/model/cluster.ts';
import { namedCluster } from '../../../client/read-cluster.ts';
import { callFeature, type FeatureCall } from '../../../client/feature-client.ts';
import type { Session } from '../../../ctl/session.ts';
import { ALERTS_ERRORS } from '../../../errors/features/alerts.ts';
import type { Problem } from '../../../errors/problem.ts';
import { Refusal } from '../../../system/refusal.ts';
import type { Address } from '../probe.ts';
import { findMembers } from './find-members.ts';

export type Answer<Body> = { readonly member: string } & ({ readonly body: Body } | { readonly problem: Problem });

/** Throws Refusal if no member is known. */
export async function membersOf(cluster: string | undefined, session: Session): Promise<readonly Address[]> {
  const located = await findMembers(namedCluster(cluster, session), session);
  if (located.members.length > 0) return located.members;
  const detail = located.view === undefined ? located.etcdError : 'none is registered in etcd';
  throw new Refusal(ALERTS_ERRORS.noMemberAnswered({ detail }));
}

export async function ask<Body>(
  { name, apiUrl }: Address,
  call: Omit<FeatureCall, 'feature'>,
  session: Session,
): Promise<Answer<Body>> {
  const data = { apiUrl, connUrl: undefined, state: 'unknown', role: 'unknown', version: undefined };
  const member: Member = { name, data, leaseId: undefined, modRevision: 0 };
  try {
    return { member: name, body: await callFeature<Body>(session, member, { ...call, feature: 'alerts' }) };
  } catch (error) {
    if (error instanceof Refusal) return { member: name, problem: error.problem };
    throw error;
  }
}

export function noAnswer(answers: readonly Answer<unknown>[]): Refusal {
  const problems = answers.flatMap((answer) => ('problem' in answer ? [answer.problem] : []));
  const [first] = problems;
  if (first !== undefined && problems.every(({ code }) => code === first.code)) return new Refusal(first);
  return new Refusal(ALERTS_ERRORS.noMemberAnswered({ detail: problems.map(({ message }) => message).join('; ') }));
}
