import type { CommandDefinition } from '../../ctl/command-definition.ts';

export const BACKUP_COMMANDS: readonly CommandDefinition[] = [];
