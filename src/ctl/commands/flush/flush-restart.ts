import type { Member } from '../../../core/model/cluster.ts';
import { callMember, failureDetail } from '../../../client/call-member.ts';
import { chosenMembers, type MemberSelection } from '../../chosen-members.ts';
import { memberNames } from '../../../client/read-cluster.ts';
import { confirmPlan, type PlanFlags } from '../../confirm-plan.ts';
import { refusedExit, type Session } from '../../session.ts';
import { CTL_ERRORS } from '../../../errors/ctl.ts';
import { printFailure } from '../../output/print-failure.ts';

const BUDGET_MS = 15_000;

/** Cancels scheduled restarts. */
export async function flushRestart(options: MemberSelection & PlanFlags, session: Session): Promise<number> {
  const { chosen, lacksMember } = await chosenMembers(options, session);
  const { terminal } = session;
  const names = memberNames(chosen.filter(({ data }) => data.scheduledRestart !== undefined));
  const plan = {
    action: names === '' ? 'do nothing, because no restart is scheduled' : `cancel the scheduled restart of ${names}`,
    question: `Are you sure you want to flush members ${memberNames(chosen)}?`,
    declined: CTL_ERRORS.declined({ action: 'flush' }),
  };
  if (!(await confirmPlan(plan, options, terminal))) return Number(lacksMember);
  let hasFailed = lacksMember;
  for (const member of chosen) {
    if (member.data.scheduledRestart === undefined) terminal.out(`No scheduled restart for member ${member.name}`);
    else hasFailed = !(await flushOne(member, session)) || hasFailed;
  }
  return hasFailed ? refusedExit(session) : 0;
}

async function flushOne(member: Member, session: Session): Promise<boolean> {
  const { terminal } = session;
  const reply = await callMember(member, { method: 'DELETE', path: '/restart', budgetMs: BUDGET_MS }, session);
  const isDone = reply.kind === 'answered' && (reply.status === 200 || reply.status === 404);
  if (isDone) terminal.out(`Success: flush scheduled restart for member ${member.name}`);
  else
    printFailure(`Failed: flush scheduled restart for member ${member.name}, ${failureDetail(reply)}`, reply, terminal);
  return isDone;
}
