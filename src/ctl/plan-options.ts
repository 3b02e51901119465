import { type Command, Option } from 'commander';
import type { Terminal } from './terminal/terminal.ts';

export interface PlanFlags {
  readonly force?: boolean;
  readonly dryRun?: boolean;
}

/** For a command that shows a plan and asks before it changes anything. */
export function addPlanOptions(command: Command): Command {
  return command.addOption(dryRunOption()).option('--force', 'do not prompt');
}

export function dryRunOption(): Option {
  return new Option('--dry-run', 'only show the plan');
}

/** Says what the command would do, and returns its exit code. */
export function endDryRun(terminal: Terminal, action: string): number {
  terminal.out(`Dry run: would ${action}`);
  return 0;
}
