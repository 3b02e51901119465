import type { CommandDefinition } from '../ctl/command-definition.ts';

export const ADMIN_COMMANDS: readonly CommandDefinition[] = [];
