import { describeCommands } from './commands.ts';
import { BEHIND, DAMAGED, FROZEN, FULL } from './troubles.ts';

describeCommands(FROZEN, BEHIND, FULL, DAMAGED);
