import { unreadPatroniFiles } from '../../../config/checks/unread-file.ts';
import { formatFinding } from '../../../config/finding.ts';
import { AGENT_FILE } from '../../../client/ctl-config.ts';
import type { ClusterView, Member } from '../../../core/model/cluster.ts';
import { reloadMember } from '../../../client/operations/restart.ts';
import { failureDetail } from '../../../client/call-member.ts';
import { chosenMembers, type MemberSelection } from '../../chosen-members.ts';
import { memberNames } from '../../../client/read-cluster.ts';
import { confirmPlan, type PlanFlags } from '../../confirm-plan.ts';
import { refusedExit, type Session } from '../../session.ts';
import { CTL_ERRORS } from '../../../errors/ctl.ts';
import { printFailure } from '../../output/print-failure.ts';

/** Asks members to reload their configuration files. */
export async function reload(options: MemberSelection & PlanFlags, session: Session): Promise<number> {
  const { view, chosen, lacksMember } = await chosenMembers(options, session);
  for (const found of await unreadPatroniFiles([AGENT_FILE]))
    session.terminal.talk(`Warning: on this machine, ${formatFinding(found)}`);
  const question = `Are you sure you want to reload members ${memberNames(chosen)}?`;
  const plan = {
    action: `reload ${memberNames(chosen)}`,
    question,
    declined: CTL_ERRORS.declined({ action: 'reload' }),
  };
  if (!(await confirmPlan(plan, options, session.terminal))) return Number(lacksMember);
  let hasFailed = lacksMember;
  for (const member of chosen) hasFailed = !(await reloadOne(member, view, session)) || hasFailed;
  return hasFailed ? refusedExit(session) : 0;
}

async function reloadOne(member: Member, view: ClusterView, session: Session): Promise<boolean> {
  const { terminal } = session;
  const { name } = member;
  const { kind, reply } = await reloadMember(member, session);
  if (kind === 'unchanged') terminal.out(`No changes to apply on member ${name}`);
  else if (kind === 'accepted') {
    const seconds = (view.config.value?.loopWaitMs ?? 10_000) / 1000;
    terminal.out(`Reload request received for member ${name} and will be processed within ${seconds} seconds`);
  } else printFailure(`Failed: reload for member ${name}, ${failureDetail(reply)}`, reply, terminal);
  return kind !== 'failed';
}
