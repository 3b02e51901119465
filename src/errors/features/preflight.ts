// KN0874 to KN0878, KN0891 and KN0892: setup's checks of firewalls, of the hosts' software, and of a new node's tablespaces.
import { defineError } from '../problem.ts';

export const PREFLIGHT_ERRORS = {
  otherFirewall: defineError({
    code: 'KN0874',
    message: '{firewall} on {hosts} lacks rules that the cluster or its clients need',
    hint: 'setup does not change {firewall}, so run this there as root:{commands}',
  }),
  vrrpBlocked: defineError({
    code: 'KN0875',
    message: 'VRRP does not reach {paths}, so several hosts would take the virtual IP; nothing was changed',
    hint: 'allow IP protocol 112 between the proxy hosts in every firewall and security group, or leave the new host out of proxy.hosts until then; most clouds allow no virtual IP, so there remove proxy.virtual_ip',
  }),
  ubuntuTooOld: defineError({
    code: 'KN0876',
    message: 'the packages of Ubuntu 22.04 on {hosts} are too old for setup',
    hint: 'install Ubuntu 24.04 or 26.04, or Debian 12 or 13; or add apt repositories with etcd 3.4, HAProxy 2.6, PgBouncer 1.18 and a current pgBackRest',
  }),
  lacksLz4: defineError({
    code: 'KN0877',
    message: "the package {name} on {host} was built without lz4, so it cannot replay the cluster's compressed WAL",
    hint: 'use the package of the distribution or of apt.postgresql.org; for a running cluster, you can instead set wal_compression to off in postgresql.parameters, and apply that change by itself first',
  }),
  tablespaceMissing: defineError({
    code: 'KN0878',
    message: '{host} cannot be cloned, because postgres can neither use nor create the tablespace directory {path}',
    hint: 'mount its disk there, run "install -d -o postgres -g postgres -m 700 {path}" on that host, and apply again',
  }),
  releaseTooOld: defineError({
    code: 'KN0891',
    message: 'Kornak is older than {oldest} on {hosts}, and cannot run beside this release',
    hint: 'install {oldest} first: with kornakctl {oldest}, run "kornakctl setup update FILE" and "kornakctl setup apply FILE"; or accept an outage: run "systemctl stop kornak" on those nodes, the primary last, and then "kornakctl setup apply FILE" with this kornakctl',
  }),
  hbaNameBehindFirewall: defineError({
    code: 'KN0892',
    message: 'postgresql.pg_hba admits {name}, but the default firewall can admit only addresses',
    hint: 'write addresses in that rule; or add a firewall section, and list every client of postgresql.pg_hba in allowed_clients; or set "firewall: false"',
  }),
};
