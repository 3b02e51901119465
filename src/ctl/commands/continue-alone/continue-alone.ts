import { planAlone, runAlone } from '../../../client/operations/continue-alone.ts';
import { namedCluster, readExisting } from '../../../client/read-cluster.ts';
import { CTL_ERRORS } from '../../../errors/ctl.ts';
import { confirmPlan } from '../../confirm-plan.ts';
import type { Session } from '../../session.ts';
import type { ContinueAloneInput } from './command.ts';

export async function continueAlone(input: ContinueAloneInput, session: Session): Promise<number> {
  const { terminal } = session;
  const cluster = namedCluster(input.cluster, session);
  const plan = planAlone(cluster, (await readExisting(cluster, session)).view);
  const { name } = plan.primary;
  const shown = {
    lines: [plan.effect, plan.risk],
    action: `let ${name} continue alone`,
    question: `Let ${name} continue alone?`,
    declined: CTL_ERRORS.declined({ action: 'continue-alone' }),
  };
  if (!plan.isPermitted && !(await confirmPlan(shown, input, terminal))) return 0;
  terminal.out(await runAlone(plan, session, terminal));
  return 0;
}
