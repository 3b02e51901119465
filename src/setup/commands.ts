import type { CommandDefinition } from '../ctl/command-definition.ts';

export const SETUP_COMMANDS: readonly CommandDefinition[] = [];
