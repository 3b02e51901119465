// Every call that setup can make to a host.
import {
  BEGIN_ADOPTION,
  CHECK_NEEDS,
  HAND_OVER,
  RESTART_IN_PLACE,
  RETIRE_OLD,
  STOP_OLD_AGENT,
} from '../adopt/hand-over.ts';
import { AWAIT_ARCHIVING, CREATE_ROLES, QUERY_SERVER, SWITCH_AND_RETURN } from '../adopt/old-server.ts';
import { CHANGE_ACCESS, PLAN_DATABASE, READ_ROLES } from '../apply/access-actions.ts';
import { FIND_STANZAS, TEST_REPOSITORY } from '../apply/check-repository.ts';
import { DROP_SLOTS, PERMIT_ALONE, READ_OWN_MEMBER } from '../apply/cluster-actions.ts';
import { CANCEL_TURN, READ_TURN, RELEASE_TURN } from '../apply/end-turn.ts';
import { AWAIT_OLD_CALLERS } from '../apply/old-lookup.ts';
import { CHECK_API_PASSWORDS, SET_PASSWORDS } from '../apply/password-actions.ts';
import { SWITCH_POOLER } from '../apply/pooler-password.ts';
import { BEGIN_RECORD, UPDATE_RECORD } from '../apply/recorded.ts';
import { RELOAD_SERVICE } from '../apply/reload.ts';
import { MOVE_STOCK_CLUSTER } from '../apply/stock-cluster.ts';
import { WATCH_CLUSTER } from '../drill/watcher.ts';
import { READ_DIAGNOSIS } from '../observe/diagnosis.ts';
import { QUERY_PRIMARY, READ_CLUSTER, READ_STATUS } from '../observe/live-cluster.ts';
import { READ_SWITCHOVER_WARNINGS } from '../observe/switchover-warnings.ts';
import { READ_RESTORE, READ_SOURCE, WRITE_CONFIG } from '../rebuild/on-node.ts';
import { INSPECT_DATA, SET_DATA_ASIDE } from '../recover/on-node.ts';
import type { HostCall } from '../remote/call.ts';
import { READ_REPLICATION } from '../update/observe.ts';
import { MARK_UPDATE } from '../update/turn.ts';

export const HOST_CALLS: readonly HostCall<never, unknown>[] = [
  CHECK_NEEDS,
  BEGIN_ADOPTION,
  STOP_OLD_AGENT,
  HAND_OVER,
  RESTART_IN_PLACE,
  RETIRE_OLD,
  QUERY_SERVER,
  CREATE_ROLES,
  AWAIT_ARCHIVING,
  SWITCH_AND_RETURN,
  READ_ROLES,
  PLAN_DATABASE,
  CHANGE_ACCESS,
  AWAIT_OLD_CALLERS,
  CHECK_API_PASSWORDS,
  SET_PASSWORDS,
  SWITCH_POOLER,
  READ_OWN_MEMBER,
  DROP_SLOTS,
  PERMIT_ALONE,
  BEGIN_RECORD,
  UPDATE_RECORD,
  READ_TURN,
  CANCEL_TURN,
  RELEASE_TURN,
  RELOAD_SERVICE,
  MOVE_STOCK_CLUSTER,
  TEST_REPOSITORY,
  FIND_STANZAS,
  WATCH_CLUSTER,
  READ_STATUS,
  READ_CLUSTER,
  QUERY_PRIMARY,
  READ_DIAGNOSIS,
  READ_SWITCHOVER_WARNINGS,
  READ_SOURCE,
  READ_RESTORE,
  WRITE_CONFIG,
  INSPECT_DATA,
  SET_DATA_ASIDE,
  READ_REPLICATION,
  MARK_UPDATE,
];
