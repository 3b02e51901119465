import { callFeature, type FeatureCall } from '../../../client/feature-client.ts';
import { findMembers, type FoundMembers, memberAt } from '../../../client/members/find.ts';
import { namedCluster } from '../../../client/read-cluster.ts';
import type { Member } from '../../../core/model/cluster.ts';
import type { Session } from '../../../ctl/session.ts';
import { ALERTS_ERRORS } from '../../../errors/features/alerts.ts';
import type { Problem } from '../../../errors/problem.ts';
import { Refusal } from '../../../system/refusal.ts';
import { addressesOf } from '../ledger/roster.ts';
import { fetchReport } from '../report.ts';

export type Answer<Body> = { readonly member: string } & ({ readonly body: Body } | { readonly problem: Problem });

const STEP_MS = 6_000;

/** An agent that has started during an outage of etcd knows no other member, but its alerts do. Takes twice `stepMs` at most. */
export async function locateMembers(
  cluster: string,
  session: Session,
  apiUrls: readonly string[] = [],
  stepMs = STEP_MS,
): Promise<FoundMembers> {
  const found = await findMembers(cluster, session, apiUrls, stepMs);
  const apiUrl = found.members[0]?.data.apiUrl;
  if (found.isComplete || apiUrl === undefined) return found;
  const report = await fetchReport(apiUrl, session.callApi, { fresh: 'true' }, stepMs);
  if ('why' in report) return found;
  const others = addressesOf(report.ledger).filter(({ name }) => !found.members.some((each) => each.name === name));
  return {
    ...found,
    isComplete: true,
    members: [...found.members, ...others.map((it) => memberAt(it.name, it.apiUrl))],
  };
}

/** Throws Refusal if no member is known. */
export async function membersOf(cluster: string | undefined, session: Session): Promise<readonly Member[]> {
  const located = await locateMembers(namedCluster(cluster, session), session);
  if (located.members.length > 0) return located.members;
  const detail = located.etcdError ?? 'none is registered in etcd';
  throw new Refusal(ALERTS_ERRORS.noMemberAnswered({ detail }));
}

export async function ask<Body>(member: Member, call: FeatureCall<Body>, session: Session): Promise<Answer<Body>> {
  const { name } = member;
  try {
    return { member: name, body: await callFeature(session, member, call) };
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
