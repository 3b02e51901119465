import { describeCommands } from './commands.ts';
import { ETCD_AWAY, PRIMARY_DIES } from './troubles.ts';

describeCommands(PRIMARY_DIES, ETCD_AWAY);
