// Every call that setup can make to a host.
import type { HostCall } from '../remote/call.ts';

export const HOST_CALLS: readonly HostCall<never, unknown>[] = [];
