import type { Observer } from '../../../client/client.ts';
import type { ClusterView, Member } from '../../../core/model/cluster.ts';
import { awaitSpare } from '../../../client/operations/await-spare.ts';
import {
  checkReinit,
  completedCopies,
  COPY_WITHIN_MS,
  planReinit,
  type ReinitPlan,
  replicasOf,
  startReinit,
} from '../../../client/operations/reinit.ts';
import { failureDetail } from '../../../client/call-member.ts';
import { OPERATION_ERRORS } from '../../../errors/operations.ts';
import { formatProblem, type Problem } from '../../../errors/problem.ts';
import { printedMembers } from '../../output/print-members.ts';
import { warningText } from '../../output/code-lines.ts';
import { Refusal } from '../../../system/refusal.ts';
import { reportUnknownMembers } from '../../chosen-members.ts';
import { confirmPlan, type PlanFlags } from '../../confirm-plan.ts';
import { PrintedFailure, runRequest } from '../../run-operation.ts';
import { refusedExit, type Session } from '../../session.ts';
import { timeoutMsOf } from '../../time-options.ts';
import { CTL_ERRORS } from '../../../errors/ctl.ts';
import { memberNames, readExisting } from '../../../client/read-cluster.ts';
import { printFailure } from '../../output/print-failure.ts';
import type { ReinitOptions } from './command.ts';

export async function reinit(options: ReinitOptions, session: Session): Promise<number> {
  const { cluster, members, force: isForced = false, fromLeader = false, removeData: removesData } = options;
  const { terminal } = session;
  const timeoutMs = timeoutMsOf(options.timeout, COPY_WITHIN_MS);
  const { view } = await readExisting(cluster, session);
  terminal.table(printedMembers({ cluster, view, format: 'pretty' }));
  if (view.members.length === 0) throw new Refusal(CTL_ERRORS.noMembers({ cluster }));
  if (members.length === 0 && isForced) return withoutNames(session);
  const names = members.length > 0 ? members : [await askForReplica(view, session)];
  const plan = planReinit(view, { names, isForced, fromLeader, removesData });
  const lacksMember = reportOthers(cluster, plan, view, session);
  for (const warning of plan.warnings) terminal.talk(warningText(warning));
  if (options.dryRun === true) await checkReinit(plan, session);
  if (!(await confirm(plan, options, session))) return Number(lacksMember);
  await awaitSpare(plan.members, view, session, terminal);
  const detail = `${memberNames(plan.members)}${options.wait ? '' : ' (only the request; the copy is not awaited)'}`;
  const code = await runRequest(session, { cluster, kind: 'reinitialize', detail }, async (observer) => {
    const begun: Member[] = [];
    let refusal: Problem | undefined;
    for (const member of plan.members) {
      const problem = await begin(member, plan, session);
      if (problem === undefined) begun.push(member);
      refusal ??= problem;
    }
    if (options.wait) await follow(begun, timeoutMs, session, observer);
    if (refusal !== undefined) throw new PrintedFailure(refusal, refusedExit(session));
  });
  return lacksMember ? 1 : code;
}

/** An unset variable in a script leaves no name, and --force forbids the question. */
function withoutNames({ isStrict }: Session): number {
  if (isStrict) throw new Refusal(CTL_ERRORS.noMatchingMember({ role: 'replica' }));
  return 0;
}

/** Prints an error for each name that the plan leaves out, and returns whether there is one. patronictl ignores them. */
function reportOthers(cluster: string, { names }: ReinitPlan, view: ClusterView, session: Session): boolean {
  const name = session.isStrict ? names.find((each) => each === view.leader?.name) : undefined;
  if (name !== undefined) session.terminal.talk(formatProblem(CTL_ERRORS.reinitOfLeader({ name })));
  return reportUnknownMembers({ cluster, members: names }, view, session) || name !== undefined;
}

function confirm({ members, removesData }: ReinitPlan, flags: PlanFlags, { terminal }: Session): Promise<boolean> {
  const names = memberNames(members);
  const action = `${removesData ? `delete the data of ${names}` : `move the data of ${names} aside`}, and make a new copy`;
  const question = `Are you sure you want to reinitialize members ${names}${removesData ? ' and delete their data' : ''}?`;
  return confirmPlan({ action, question, declined: CTL_ERRORS.declined({ action: 'reinitialize' }) }, flags, terminal);
}

async function askForReplica(view: ClusterView, { terminal }: Session): Promise<string> {
  const replicas = replicasOf(view);
  const names = memberNames(replicas);
  const answer = await terminal.ask(`Which member do you want to reinitialize [${names}]?`, '');
  if (!replicas.some(({ name }) => name === answer)) throw new Refusal(CTL_ERRORS.notAMember({ name: answer, names }));
  return answer;
}

/** Returns the reason if the request was refused. */
async function begin(member: Member, plan: ReinitPlan, session: Session): Promise<Problem | undefined> {
  const { terminal } = session;
  const { kind, reply } = await startReinit(member, plan, session);
  if (kind === 'started') {
    terminal.out(`Success: reinitialize for member ${member.name}`);
    return undefined;
  }
  printFailure(`Failed: reinitialize for member ${member.name}, ${failureDetail(reply)}`, reply, terminal);
  const insists = kind === 'busy' && (await terminal.confirm('Do you want to cancel it and reinitialize anyway?'));
  if (insists) return begin(member, { ...plan, isForced: true }, session);
  return OPERATION_ERRORS.requestFailed({ member: member.name, detail: failureDetail(reply) });
}

async function follow(
  members: readonly Member[],
  timeoutMs: number,
  session: Session,
  observer: Observer,
): Promise<void> {
  const { terminal } = session;
  if (members.length > 0) terminal.out(`Waiting for reinitialize to complete on: ${memberNames(members)}`);
  for await (const { name } of completedCopies(members, timeoutMs, session, observer))
    terminal.out(`Reinitialize is completed on: ${name}`);
}
