import type { ClusterView, Member } from '../../../core/model/cluster.ts';
import { callMember, notDone } from '../../cluster/call-member.ts';
import { chosenMembers, type MembersWanted, named } from '../../cluster/chosen-members.ts';
import { Refusal } from '../../../system/refusal.ts';
import { refusedExit, type Session } from '../../session.ts';

const BUDGET_MS = 15_000;

/** Has members read their own files again. */
export async function reload(
  options: MembersWanted & { readonly isForced: boolean },
  session: Session,
): Promise<number> {
  const { view, chosen } = await chosenMembers(options, session);
  const question = `Are you sure you want to reload members ${named(chosen)}?`;
  if (!options.isForced && !(await session.terminal.confirm(question))) throw new Refusal('Aborted reload');
  let hasFailed = false;
  for (const member of chosen) hasFailed = !(await reloadOne(member, view, session)) || hasFailed;
  return hasFailed ? refusedExit(session) : 0;
}

async function reloadOne(member: Member, view: ClusterView, session: Session): Promise<boolean> {
  const { terminal } = session;
  const { name } = member;
  const reply = await callMember(member, { method: 'POST', path: '/reload', budgetMs: BUDGET_MS }, session);
  if (reply.kind === 'answered' && reply.status === 200) terminal.out(`No changes to apply on member ${name}`);
  else if (reply.kind === 'answered' && reply.status === 202) {
    const seconds = (view.config.value?.loopWaitMs ?? 10_000) / 1000;
    terminal.out(`Reload request received for member ${name} and will be processed within ${seconds} seconds`);
  } else terminal.out(`Failed: reload for member ${name}, ${notDone(reply)}`);
  return reply.kind === 'answered' && (reply.status === 200 || reply.status === 202);
}
