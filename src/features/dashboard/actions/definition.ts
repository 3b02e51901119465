import type { ClusterView, Member } from '../../../core/model/cluster.ts';
import type { Session } from '../../../ctl/session.ts';
import { DASHBOARD_ERRORS } from '../../../errors/features/dashboard.ts';
import { Refusal } from '../../../system/refusal.ts';
import type { Overview, Plan } from '../protocol.ts';
import type { RecordingTerminal } from './recording-terminal.ts';

/** A kornakctl session that acts in the name of a dashboard user. */
export interface ActionSession extends Session {
  readonly terminal: RecordingTerminal;
  readonly scope: string;
}

export interface PlanFacts {
  readonly view: ClusterView;
  readonly overview: Overview;
}

/** One action with its arguments. It runs the code of the kornakctl command. */
export interface ActionDefinition {
  readonly title: string;
  readonly command: string;
  /** Two actions that use the same resource cannot run at the same time. */
  readonly resource: string;
  /** Changes nothing. Throws Refusal if the action cannot run. */
  plan(facts: PlanFacts, session: ActionSession): Omit<Plan, 'command'> | Promise<Omit<Plan, 'command'>>;
  /** Throws Refusal unless it succeeded. */
  run(session: ActionSession): Promise<void>;
}

/** A command prints the reason for a refusal by the REST API, and returns an exit code. */
export async function succeed(command: Promise<number>, { terminal }: ActionSession): Promise<void> {
  if ((await command) === 0) return;
  const detail = terminal.lines.findLast((line) => !line.startsWith(' ')) ?? 'the command failed';
  throw new Refusal(DASHBOARD_ERRORS.actionFailed({ detail }));
}

export function memberNamed(view: ClusterView, name: string | undefined): Member | undefined {
  return view.members.find((member) => member.name === name);
}
