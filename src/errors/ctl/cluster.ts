// Reaching etcd, the cluster and its members.
import { defineError } from '../problem.ts';

export const CLUSTER_ERRORS = {
  noSuchCluster: defineError({
    code: 'KN2101',
    message: 'cluster "{cluster}" does not exist in etcd',
    hint: 'check the namespace and the cluster name, which comes before any member name; clusters in this namespace: {clusters}',
  }),
  etcdUnreachable: defineError({
    code: 'KN2102',
    message: 'could not read from etcd: {detail}',
    hint: 'check that etcd is running and has a quorum, and check the address, TLS settings and credentials in the etcd3 section; "kornakctl doctor" works without etcd',
  }),
  noSrvRecord: defineError({
    code: 'KN2103',
    message: 'etcd3.srv: no SRV record for etcd was found in {domain}',
    hint: 'check the DNS records, or list the addresses in etcd3.hosts',
  }),
  writeFailed: defineError({
    code: 'KN2104',
    message: 'could not {change} in etcd; nothing was changed: {detail}',
    hint: 'check the health and the free space of etcd, then run the command again',
  }),
  writeUnknown: defineError({
    code: 'KN2105',
    message: 'etcd did not confirm the request to {change}, so it may or may not have been applied: {detail}',
    hint: 'check the state of the cluster before you run the command again',
  }),
  configConflict: defineError({
    code: 'KN2106',
    message: 'Config modification aborted due to concurrent changes',
    hint: 'run "kornakctl show-config" to see the new configuration, then repeat your change',
    isPatroniText: true,
  }),
  failoverConflict: defineError({
    code: 'KN2107',
    message: 'another client changed the failover key at the same time',
    hint: 'run "kornakctl list" to see the other request, then try again',
  }),
  removeConflict: defineError({
    code: 'KN2109',
    message: 'the leader changed while waiting for confirmation; nothing was removed',
    hint: 'stop the agents, then run the command again',
  }),
  noMembers: defineError({
    code: 'KN2110',
    message: "{cluster} cluster doesn't have any members",
    hint: 'start the agents, or check in their logs that they can reach etcd',
    isPatroniText: true,
  }),
  noMemberWithRole: defineError({
    code: 'KN2111',
    message: "{cluster} cluster doesn't have any {role}",
    hint: 'run "kornakctl list" to see the roles',
    isPatroniText: true,
  }),
  noMatchingMember: defineError({
    code: 'KN2112',
    message: 'No {role} among provided members',
    hint: 'run "kornakctl list" to see the member names and roles',
    isPatroniText: true,
  }),
  noSuitableMember: defineError({
    code: 'KN2113',
    message: 'Can not find a suitable member',
    hint: 'run "kornakctl list" to see the member names and roles',
    isPatroniText: true,
  }),
  notAMember: defineError({
    code: 'KN2114',
    message: '{name} is not a member of cluster',
    hint: 'choose one of: {names}',
    isPatroniText: true,
  }),
  noSuchMember: defineError({
    code: 'KN2115',
    message: 'cluster {cluster} has no running member named "{name}"',
    hint: 'start its agent, or choose a running member: {names}',
  }),
  noAccessibleMember: defineError({
    code: 'KN2116',
    message: 'Can not find accessible cluster member',
    hint: 'check that the agents are running and that this host can reach their restapi.connect_address',
    isPatroniText: true,
  }),
  requestUnconfirmed: defineError({
    code: 'KN2117',
    message: 'Can not find accessible cluster member',
    hint: 'a member may have applied the request without answering; run "kornakctl list" to check',
    isPatroniText: true,
  }),
  memberUnreachable: defineError({
    code: 'KN2118',
    message: 'could not reach the REST API of {name}: {detail}',
    hint: 'check that the agent is running and that this host can reach its restapi.connect_address',
  }),
  memberRefused: defineError({
    code: 'KN2119',
    message: '{name} rejected the request: {detail}',
    hint: 'run "kornakctl explain" and read the log of that member',
  }),
  memberStoppedAnswering: defineError({
    code: 'KN2120',
    message: '{name} stopped answering, so the result is unknown',
    hint: 'check that its agent is running and read its log',
  }),
  noApiUrl: defineError({
    code: 'KN2121',
    message: '{name} has not published a REST API address',
    hint: 'set restapi.connect_address on that member',
  }),
  notKornak: defineError({
    code: 'KN2122',
    message: '{name} does not run Kornak and cannot report its effective configuration',
    hint: 'choose a Kornak member with --member',
  }),
  noLeaderToAsk: defineError({
    code: 'KN2123',
    message: 'cannot show the effective configuration of the leader because the cluster has no leader',
    hint: 'choose a member with --member: {names}',
  }),
  passwordRequired: defineError({
    code: 'KN2124',
    message: '{name} requires a password for user "{user}", but none was supplied',
    hint: 'pass --password, set PGPASSWORD, or add an entry to ~/.pgpass (mode 0600); choose another user with -U',
  }),
  loginRejected: defineError({
    code: 'KN2125',
    message: '{name} rejected the connection: {detail}',
    hint: 'check the user (-U), the password, the database (-d) and pg_hba.conf',
  }),
  sqlUnreachable: defineError({
    code: 'KN2126',
    message: 'could not connect to PostgreSQL on {name}: {detail}',
    hint: 'check its state with "kornakctl list", and check the network and the PGSSL* variables',
  }),
} as const;
