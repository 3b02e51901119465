// What a planned change must know about the members' fitness and logins.
import { loginProblem } from '../../api/switchover/login-repair.ts';
import { fitnessIn } from '../../core/layout/fitness-fields.ts';
import type { ClusterView, Member } from '../../core/model/cluster.ts';
import { isLastResort, streamRefusal, whyDamaged, whyMismatched, needsReindex } from '../../core/model/fitness.ts';
import type { Warning } from '../../errors/problem.ts';
import { REPLICATION_ERRORS } from '../../errors/replication.ts';
import { Refusal } from '../../system/refusal.ts';
import { callAgent } from '../call-agent.ts';
import type { Client } from '../client.ts';

const LOGINS_MS = 3_000;

/** Has each member try its logins now. For one that does not answer, the result of its last periodic try stays. */
export async function withLoginsTried(view: ClusterView, client: Pick<Client, 'callApi'>): Promise<ClusterView> {
  const tried = async (member: Member): Promise<Member> => {
    const { data } = member;
    if (data.kornak === undefined) return member;
    const { body } = await callAgent(client, member, 'GET /kornak/logins', { budgetMs: LOGINS_MS });
    if (body === undefined) return member;
    const { refusedLogins = [] } = fitnessIn(body);
    return { ...member, data: { ...data, kornak: { ...data.kornak, refusedLogins } } };
  };
  return { ...view, members: await Promise.all(view.members.map(tried)) };
}

/** Throws Refusal if a replica that streams from the leader could not do so again after a restart. */
export async function assertCanReconnect(view: ClusterView, client: Pick<Client, 'callApi'>): Promise<void> {
  const leader = view.leader?.name ?? '';
  for (const { name, data } of (await withLoginsTried(view, client)).members) {
    const refused = streamRefusal(data.kornak?.refusedLogins, leader);
    const isDirect = (data.tags?.['replicatefrom'] ?? leader) === leader;
    if (refused !== undefined && isDirect) throw new Refusal(loginProblem(name, refused));
  }
}

/** The warnings for a move of the primary to one of `successors`. */
export function fitnessWarnings({ members }: ClusterView, successors: readonly Member[]): readonly Warning[] {
  const lastResorts = successors.every(({ data }) => isLastResort(data)) ? successors : [];
  const logins = members.flatMap(({ name, data }) => {
    const refused = data.kornak?.refusedLogins?.find(({ server }) => successors.some((each) => each.name === server));
    return refused === undefined ? [] : [loginProblem(name, refused)];
  });
  return [...lastResorts.flatMap(drawbackWarnings), ...logins];
}

function drawbackWarnings({ name: member, data }: Member): readonly Warning[] {
  const damage = whyDamaged(data);
  const mismatch = whyMismatched(data);
  const damaged = damage === undefined ? [] : [REPLICATION_ERRORS.damagedSuccessor({ member, detail: damage })];
  if (needsReindex(data)) return [...damaged, REPLICATION_ERRORS.reindexNeeded({ member })];
  return mismatch === undefined ? damaged : [...damaged, REPLICATION_ERRORS.lastResort({ member, detail: mismatch })];
}
