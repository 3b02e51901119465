import type { CommandDefinition } from '../../ctl/command-definition.ts';

export const RESTORE_COMMANDS: readonly CommandDefinition[] = [];
