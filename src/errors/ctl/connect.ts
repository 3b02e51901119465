// Connection settings for applications.
import { defineError } from '../problem.ts';

export const CONNECT_ERRORS = {
  unreadableEndpoints: defineError({
    code: 'KN2280',
    message: "cannot read the cluster's addresses from {path}: {reason}",
    hint: 'run "kornakctl setup apply" to write the file again',
  }),
  invalidProxy: defineError({
    code: 'KN2281',
    message: '--host "{text}" is not a host with a port',
    hint: 'write it like db.example.com:5000 or [fd00::1]:5000; the port is optional only if setup installed the proxies',
  }),
  noKnownPool: defineError({
    code: 'KN2282',
    message: 'this machine knows no PgBouncer of cluster {cluster}',
    hint: 'name it with "kornakctl connect --pooled --host HOST:PORT"; if setup installed it, run "kornakctl setup apply" with this release, and try again on a node',
  }),
  driverNeedsProxy: defineError({
    code: 'KN2283',
    message: '{driver} takes only one host, and this machine knows no proxy that follows the primary',
    hint: 'name a proxy or a load balancer with --host HOST:PORT, or set proxy.virtual_ip in the cluster file and run "kornakctl setup apply"',
  }),
} as const;
