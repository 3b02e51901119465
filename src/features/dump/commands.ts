import type { CommandDefinition } from '../../ctl/command-definition.ts';

export const DUMP_COMMANDS: readonly CommandDefinition[] = [];
