import type { CommandDefinition } from '../../ctl/command-definition.ts';

export const DASHBOARD_COMMANDS: readonly CommandDefinition[] = [];
