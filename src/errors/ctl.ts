// KN2xxx: kornakctl.
import { CLUSTER_ERRORS } from './ctl/cluster.ts';
import { CONNECT_ERRORS } from './ctl/connect.ts';
import { OPERATIONS_ERRORS } from './ctl/operations.ts';
import { USAGE_ERRORS } from './ctl/usage.ts';

export const CTL_ERRORS = { ...USAGE_ERRORS, ...CLUSTER_ERRORS, ...OPERATIONS_ERRORS, ...CONNECT_ERRORS } as const;
