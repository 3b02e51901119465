// Every call that setup can make to a host.
import { INSPECT_DATA, SET_DATA_ASIDE } from '../recover/on-node.ts';
import type { HostCall } from '../remote/call.ts';

export const HOST_CALLS: readonly HostCall<never, unknown>[] = [INSPECT_DATA, SET_DATA_ASIDE];
