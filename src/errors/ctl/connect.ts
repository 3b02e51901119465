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
  noHealthUrls: defineError({
    code: 'KN2284',
    message: 'a local proxy needs the health URLs of cluster {cluster}, and this machine knows none',
    hint: 'only proxy hosts from setup have them; run "kornakctl setup apply" with this release, and try again on a node',
  }),
  notAProxyHost: defineError({
    code: 'KN2285',
    message: '--host "{text}" is not a proxy host of the cluster',
    hint: 'with --local-proxy, --host names the proxy hosts to prefer, without a port: {hosts}',
  }),
} as const;
