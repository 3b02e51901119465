import type { ApiReply } from '../../../api/client.ts';
import type { ClusterView, Member } from '../../../core/model/cluster.ts';
import { awaitCopies } from './await-copies.ts';
import { callMember, failureDetail } from '../../../client/call-member.ts';
import { printedMembers } from '../../output/print-members.ts';
import { Refusal } from '../../../system/refusal.ts';
import { refusedExit, type Session } from '../../session.ts';
import { timeoutMsOf } from '../../timeout-option.ts';
import { CTL_ERRORS } from '../../../errors/ctl.ts';
import { readExisting } from '../../../client/read-cluster.ts';
import { printFailure } from '../../output/print-failure.ts';

export interface ReinitOptions {
  readonly cluster: string;
  readonly members: readonly string[];
  readonly isForced: boolean;
  readonly fromLeader: boolean;
  /** Wait until the copies are complete. */
  readonly waits: boolean;
  /** Time limit for the wait, as typed. */
  readonly timeout?: string | undefined;
}

const ASK_MS = 30_000;
const WAIT_MS = 24 * 3_600_000;
const IN_PROGRESS = ' already in progress';

/** Reinitializes replicas. Their old data directories are moved aside. */
export async function reinit(options: ReinitOptions, session: Session): Promise<number> {
  const { cluster } = options;
  const { terminal } = session;
  const timeoutMs = timeoutMsOf(options.timeout, WAIT_MS);
  const { view } = await readExisting(cluster, session);
  terminal.table(printedMembers({ cluster, view, format: 'pretty' }));
  const chosen = await chosenMembers(options, view, session);
  if (chosen.length === 0) return 0;
  const names = chosen.map(({ name }) => name).join(', ');
  if (!options.isForced && !(await terminal.confirm(`Are you sure you want to reinitialize members ${names}?`)))
    throw new Refusal(CTL_ERRORS.declined({ action: 'reinitialize' }));
  const begun: Member[] = [];
  for (const member of chosen) if (await begin(member, options, session)) begun.push(member);
  if (options.waits && begun.length > 0) await awaitCopies(begun, timeoutMs, session);
  return begun.length === chosen.length ? 0 : refusedExit(session);
}

async function chosenMembers(
  { cluster, members, isForced }: ReinitOptions,
  view: ClusterView,
  { terminal }: Session,
): Promise<readonly Member[]> {
  if (view.members.length === 0) throw new Refusal(CTL_ERRORS.noMembers({ cluster }));
  const replicas = view.members.filter(({ name }) => name !== view.leader?.name);
  if (members.length > 0) {
    const found = replicas.filter(({ name }) => members.includes(name));
    if (found.length === 0) throw new Refusal(CTL_ERRORS.noMatchingMember({ role: 'replica' }));
    return found;
  }
  if (isForced) return [];
  const names = replicas.map(({ name }) => name);
  const answer = await terminal.ask(`Which member do you want to reinitialize [${names.join(', ')}]?`, '');
  const member = replicas.find(({ name }) => name === answer);
  if (member === undefined) throw new Refusal(CTL_ERRORS.notAMember({ name: answer, names: names.join(', ') }));
  return [member];
}

/** Returns false if the request was refused. */
async function begin(member: Member, options: ReinitOptions, session: Session): Promise<boolean> {
  const { terminal } = session;
  const reply = await post(member, { force: options.isForced, from_leader: options.fromLeader }, session);
  if (isDone(reply)) return printSuccess(member, session);
  const isBusy = reply.kind === 'answered' && reply.body.endsWith(IN_PROGRESS);
  if (isBusy && !options.isForced) {
    printFailure(failureText(member, reply), reply, terminal);
    if (!(await terminal.confirm('Do you want to cancel it and reinitialize anyway?'))) return false;
    const again = await post(member, { force: true, from_leader: options.fromLeader }, session);
    if (isDone(again)) return printSuccess(member, session);
    printFailure(failureText(member, again), again, terminal);
    return false;
  }
  printFailure(failureText(member, reply), reply, terminal);
  return false;
}

function isDone(reply: ApiReply): boolean {
  return reply.kind === 'answered' && reply.status === 200;
}

function printSuccess({ name }: Member, { terminal }: Session): true {
  terminal.out(`Success: reinitialize for member ${name}`);
  return true;
}

function failureText({ name }: Member, reply: ApiReply): string {
  return `Failed: reinitialize for member ${name}, ${failureDetail(reply)}`;
}

function post(member: Member, body: unknown, session: Session): Promise<ApiReply> {
  return callMember(member, { method: 'POST', path: '/reinitialize', body, budgetMs: ASK_MS }, session);
}
