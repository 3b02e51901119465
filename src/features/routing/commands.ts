import type { CommandDefinition } from '../../ctl/command-definition.ts';

export const ROUTING_COMMANDS: readonly CommandDefinition[] = [];
