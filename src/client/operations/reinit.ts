// Replaces the data of replicas with a new copy. Their old data directories are moved aside.
import { waitingNote } from '../../core/explain/without-standby.ts';
import { leaderMember } from '../../core/layout/decode-cluster.ts';
import type { ClusterView, Member } from '../../core/model/cluster.ts';
import { isDamaged } from '../../core/model/fitness.ts';
import { lacksStandby } from '../../core/topology/possible-standby.ts';
import { API_ERRORS } from '../../errors/api.ts';
import { CTL_ERRORS } from '../../errors/ctl.ts';
import type { Warning } from '../../errors/problem.ts';
import { Refusal } from '../../system/refusal.ts';
import { callAgent } from '../call-agent.ts';
import { callMember, documentOf, errorOf, type MemberOutcome, statusOf } from '../call-member.ts';
import type { Client, Observer } from '../client.ts';
import { probeMember } from '../members/probe.ts';
import { followsLeader, promotableStandbys } from '../members/roles.ts';
import { type MemberStatus, memberStatusFrom } from '../members/status.ts';
import { memberNames } from '../read-cluster.ts';
import { lacksSpace } from '../../core/model/healing.ts';

export interface ReinitRequest {
  readonly names: readonly string[];
  /** Cancel whatever the member is busy with. */
  readonly isForced: boolean;
  readonly fromLeader: boolean;
  /** Delete the old data instead of moving it aside. */
  readonly removesData?: boolean | undefined;
}

export interface ReinitPlan extends ReinitRequest {
  readonly members: readonly Member[];
  readonly hasLeader: boolean;
  readonly warnings: readonly Warning[];
}

export const COPY_WITHIN_MS = 24 * 3_600_000;
const ASK_MS = 30_000;
const PACE_MS = 2_000;
/** Stop waiting for a member that has not answered for this long. */
const SILENT_MS = 120_000;
/** Also stop if it has been idle for this long, or its copy has failed this often. The member keeps retrying. */
const IDLE_MS = 120_000;
const TRIES_MAX = 3;

interface PendingCopy {
  readonly member: Member;
  answeredMs: number;
  workedMs: number;
  /** The agent's attempt counter, which includes attempts from before the request. */
  lastTry?: number | undefined;
  retries: number;
}

export function replicasOf({ members, leader }: ClusterView): readonly Member[] {
  return members.filter(({ name }) => name !== leader?.name);
}

/** Throws Refusal unless one of the names is a replica, or if the request would delete the last copy without damage. */
export function planReinit(view: ClusterView, request: ReinitRequest): ReinitPlan {
  const members = replicasOf(view).filter(({ name }) => request.names.includes(name));
  if (members.length === 0) throw new Refusal(CTL_ERRORS.noMatchingMember({ role: 'replica' }));
  const isGood = ({ data }: Member): boolean => followsLeader(data) && !isDamaged(data);
  /** The names of the good ones among `replicas`, if the request leaves none of them. */
  const lastOf = (replicas: readonly Member[]): string | undefined => {
    const good = replicas.filter(isGood);
    return good.length > 0 && good.every((member) => members.includes(member)) ? memberNames(good) : undefined;
  };
  const leader = leaderMember(view);
  const copies = lastOf(replicasOf(view));
  const successors = lastOf(promotableStandbys(view));
  const warnings: Warning[] = [];
  if (leader !== undefined && isDamaged(leader.data) && copies !== undefined) {
    const problem = CTL_ERRORS.reinitLastGoodCopy({ leader: leader.name, names: copies });
    if (request.removesData === true) throw new Refusal(problem);
    warnings.push(problem);
  }
  if (successors !== undefined)
    warnings.push({ message: `Without ${successors}, no healthy replica can take over until the copy is complete.` });
  const blocks = (replicas: readonly Member[]): boolean =>
    leader !== undefined && lacksStandby(leader, replicas, view.config.value);
  const streaming = replicasOf(view).filter(({ data }) => followsLeader(data));
  const waiting = waitingNote(view.config.value);
  if (waiting !== undefined && !blocks(streaming) && blocks(streaming.filter((each) => !members.includes(each))))
    warnings.push({ message: `No synchronous standby will remain. ${waiting}` });
  return { ...request, members, hasLeader: view.leader !== undefined, warnings };
}

/** Throws Refusal if a member reports that it would refuse. Patroni cannot be asked. */
export async function checkReinit({ members, removesData = false }: ReinitPlan, client: Client): Promise<void> {
  const call = { body: { remove_data: removesData }, budgetMs: ASK_MS };
  for (const member of members.filter(({ data }) => data.kornak !== undefined)) {
    const detail = (await callAgent(client, member, 'POST /kornak/reinitialize-check', call)).body?.obstacle;
    if (typeof detail === 'string')
      throw new Refusal({
        ...CTL_ERRORS.memberRefused({ name: member.name, detail }),
        hint: 'correct that, and check again',
      });
  }
}

/** The member then makes the copy by itself. A member that is `busy` can be asked again with `isForced`. */
export async function startReinit(
  member: Member,
  { isForced, fromLeader, removesData, hasLeader }: ReinitPlan,
  client: Client,
): Promise<MemberOutcome<'started' | 'busy'>> {
  const body = { force: isForced, from_leader: fromLeader, ...(removesData === true && { remove_data: true }) };
  const reply = await callMember(member, { method: 'POST', path: '/reinitialize', body, budgetMs: ASK_MS }, client);
  if (statusOf(reply) === 200) return { kind: 'started', reply };
  // A replica refuses if there is no leader or if it has other work. Patroni sends no code.
  const { code = API_ERRORS.reinitializeRefused.code } = errorOf(reply);
  const isRefused = statusOf(reply) === 503 && code === API_ERRORS.reinitializeRefused.code;
  return { kind: isRefused && hasLeader && !isForced ? 'busy' : 'failed', reply };
}

/** Yields each member when it has its copy. Throws Refusal on failure or timeout. */
export async function* completedCopies(
  members: readonly Member[],
  timeoutMs: number,
  client: Client,
  observer: Observer,
): AsyncGenerator<Member> {
  const startedMs = observer.now().getTime();
  const open = new Set<PendingCopy>(
    members.map((member) => ({ member, answeredMs: startedMs, workedMs: startedMs, retries: 0 })),
  );
  while (open.size > 0) {
    if (observer.now().getTime() - startedMs >= timeoutMs) {
      const names = memberNames([...open].map(({ member }) => member));
      throw new Refusal(CTL_ERRORS.reinitTimeout({ names, seconds: Math.round(timeoutMs / 1000) }));
    }
    await observer.sleep(PACE_MS);
    for (const awaited of open) {
      if (!(await isComplete(awaited, client, observer))) continue;
      open.delete(awaited);
      yield awaited.member;
    }
  }
}

async function isComplete(awaited: PendingCopy, client: Client, observer: Observer): Promise<boolean> {
  const { member } = awaited;
  const { name } = member;
  const { status } = await probeMember(member, client, { budgetMs: ASK_MS });
  const state = status?.state;
  const nowMs = observer.now().getTime();
  if (status?.state === 'creating replica') {
    awaited.answeredMs = nowMs;
    followCopy(awaited, status, observer);
    return false;
  }
  if (state?.endsWith('failed') === true) throw new Refusal(CTL_ERRORS.reinitStartFailed({ name, state }));
  if (state !== undefined && (await isCopyConfirmed(member, client))) return true;
  if (nowMs - awaited.answeredMs > SILENT_MS) throw new Refusal(CTL_ERRORS.memberStoppedAnswering({ name }));
  return false;
}

/** A Patroni member reports no progress, so only the time limit applies to it. */
function followCopy(awaited: PendingCopy, { job, repair }: MemberStatus, observer: Observer): void {
  const { name } = awaited.member;
  const { progress, percent } = job;
  const { why, attempt } = repair;
  observer.progress(`${name}: ${progress ?? why ?? 'creating replica'}`, percent && percent / 100);
  if (progress !== undefined || why === undefined) awaited.workedMs = awaited.answeredMs;
  noteTry(awaited, attempt);
  if (lacksSpace(why) || awaited.answeredMs - awaited.workedMs > IDLE_MS || awaited.retries >= TRIES_MAX)
    throw new Refusal(CTL_ERRORS.reinitStuck({ name, detail: why ?? 'no reason was reported' }));
}

function noteTry(awaited: PendingCopy, number: number | undefined): void {
  if (number === undefined) return;
  if (number > (awaited.lastTry ?? number)) awaited.retries += 1;
  awaited.lastTry = number;
}

/** False if the member does not answer. Throws if it has no copy: a restarted agent loses the request and starts on its old data. */
async function isCopyConfirmed(member: Member, client: Client): Promise<boolean> {
  const { reply, body } = await callAgent(client, member, 'GET /kornak/explain', { budgetMs: ASK_MS });
  // Patroni answers an unknown path with its status document.
  if (body?.events === undefined) return memberStatusFrom(documentOf(reply)) !== undefined;
  if (body.events.some(({ kind }) => kind === 'member.cloned')) return true;
  throw new Refusal(CTL_ERRORS.reinitLost({ name: member.name }));
}
