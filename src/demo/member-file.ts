// The configuration of one member: an ordinary Patroni file, as one would write it by hand.
import { ETCD_USER } from '../local/etcd/etcd-login.ts';
import { LOOPBACK } from '../local/network/host.ts';
import { etcdPasswordOf, type Passwords } from './demo-record.ts';
import type { DemoPorts, MemberPorts } from './ports.ts';

export interface MemberPlace {
  readonly name: string;
  readonly ports: MemberPorts;
  /** Without symbolic links. */
  readonly dataDir: string;
}

export interface Installation {
  readonly binDir?: string | undefined;
  /** pg_stat_statements is installed. */
  readonly hasStatements?: boolean;
}

export const SCOPE = 'demo';
export const SUPERUSER = 'postgres';
export const RESTAPI_USER = 'kornak';

/** The probe measures the outage that the dashboard shows for a failover. */
const FEATURES = `kornak:
  history:
    enabled: true
  probe:
    enabled: true
    interval: 1`;

export function memberFileText(
  member: MemberPlace,
  ports: DemoPorts,
  passwords: Passwords,
  { binDir, hasStatements }: Installation = {},
): string {
  const quoted = (text: string): string => JSON.stringify(text);
  const etcdHosts = ports.etcd.map(({ client }) => `${LOOPBACK}:${client}`);
  return `scope: ${SCOPE}
name: ${member.name}

restapi:
  listen: ${LOOPBACK}:${member.ports.restapi}
  connect_address: ${LOOPBACK}:${member.ports.restapi}
  authentication:
    username: ${RESTAPI_USER}
    password: ${quoted(passwords.restapi)}

etcd3:
  hosts: [${etcdHosts.map(quoted).join(', ')}]
  username: ${ETCD_USER}
  password: ${quoted(etcdPasswordOf(passwords))}

${FEATURES}

bootstrap:
  dcs:
    synchronous_mode: ${ports.members.length === 3 ? 'quorum' : 'true'}
    kornak:
      require_standby: true
    postgresql:
      use_pg_rewind: true
      use_slots: true
      parameters:
        max_connections: 50
  initdb:
    - encoding: UTF8
    - locale: C.UTF-8
    - data-checksums

postgresql:
  listen: ${LOOPBACK}:${member.ports.postgres}
  connect_address: ${LOOPBACK}:${member.ports.postgres}
  data_dir: ${quoted(member.dataDir)}${binDir === undefined ? '' : `\n  bin_dir: ${quoted(binDir)}`}
  authentication:
    superuser:
      username: ${SUPERUSER}
      password: ${quoted(passwords.superuser)}
    replication:
      username: replicator
      password: ${quoted(passwords.replication)}
    rewind:
      username: rewind
      password: ${quoted(passwords.rewind)}
  parameters:
    # A path in the temporary directory could exceed the length limit of a Unix socket.
    unix_socket_directories: ''
    # A server killed on purpose then leaves nothing behind outside its data directory.
    dynamic_shared_memory_type: mmap
    shared_buffers: 32MB${hasStatements === true ? '\n    shared_preload_libraries: pg_stat_statements' : ''}
  pg_hba:
    - host all all ${LOOPBACK}/32 scram-sha-256
    - host replication all ${LOOPBACK}/32 scram-sha-256
`;
}
