import type { Command } from 'commander';

export interface PlanFlags {
  readonly force?: boolean;
  readonly dryRun?: boolean;
}

/** For a command that shows a plan and asks before it changes anything. */
export function addPlanOptions(command: Command): Command {
  return command.option('--dry-run', 'only show the plan').option('--force', 'do not prompt');
}
