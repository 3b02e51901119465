import { failureDetail } from '../../../client/call-member.ts';
import { awaitPause, type PauseAction, type PausePlan, planPause, runPause } from '../../../client/operations/pause.ts';
import { memberNames, namedCluster, readExisting } from '../../../client/read-cluster.ts';
import { Refusal } from '../../../system/refusal.ts';
import { printFailure } from '../../output/print-failure.ts';
import { endDryRun } from '../../confirm-plan.ts';
import { refusedExit, type Session } from '../../session.ts';
import type { PauseOptions } from './command.ts';

export async function pause(action: PauseAction, options: PauseOptions, session: Session): Promise<number> {
  const { terminal } = session;
  const cluster = namedCluster(options.cluster, session);
  const { view } = await readExisting(cluster, session);
  const plan = planPause(cluster, view, action);
  if (plan.needless !== undefined) {
    // Without a configuration in etcd, the members keep their last one, which may be paused.
    if (session.isPatronictl === true || view.config.raw === undefined) throw new Refusal(plan.needless);
    terminal.out(plan.needless.message);
    return options.wait && options.dryRun !== true && !(await isRecognized(plan, session)) ? 1 : 0;
  }
  if (options.dryRun === true) return endDryRun(terminal, `${action} the management of cluster ${cluster}`);
  const outcome = await runPause(plan, session);
  if (outcome.kind === 'refused') {
    printFailure(`Failed: ${action} cluster management ${failureDetail(outcome.reply)}`, outcome.reply, terminal);
    return refusedExit(session);
  }
  if (options.wait) {
    terminal.out(`'${action}' request sent, waiting until it is recognized by all nodes`);
    if (!(await isRecognized(plan, session))) return 1;
  }
  terminal.out(`Success: cluster management is ${plan.isPaused ? 'paused' : 'resumed'}`);
  return 0;
}

async function isRecognized(plan: PausePlan, session: Session): Promise<boolean> {
  const late = await awaitPause(plan, session, session.terminal);
  if (late?.length === 0) return true;
  const after = `after ${Math.round(plan.seenWithinMs / 1_000)} seconds`;
  session.terminal.out(
    late === undefined
      ? `The request was accepted, but etcd is unreachable ${after}; it is unknown which members have seen it`
      : `${memberNames(late)} members didn't recognized pause state ${after}`,
  );
  return false;
}
