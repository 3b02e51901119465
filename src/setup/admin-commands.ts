import type { CommandDefinition } from '../ctl/command-definition.ts';
import { firewallCommand } from './firewall/command.ts';
import { secretsCommand } from './secrets/command.ts';
import { tlsCommand } from './tls/command.ts';
import { tuneCommand } from './tune/command.ts';
import { databaseCommand, userCommand } from './users/command.ts';

export const ADMIN_COMMANDS: readonly CommandDefinition[] = [
  tuneCommand,
  databaseCommand,
  userCommand,
  secretsCommand,
  tlsCommand,
  firewallCommand,
];
