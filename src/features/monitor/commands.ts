import type { CommandDefinition } from '../../ctl/command-definition.ts';

export const MONITOR_COMMANDS: readonly CommandDefinition[] = [];
