import type { CommandDefinition } from '../../ctl/command-definition.ts';

export const ALERTS_COMMANDS: readonly CommandDefinition[] = [];
