// Where setup puts things on a host.
import { APPLIED_FILE_NAME } from '../../config/features/backup-commands.ts';
import { hostPortText } from '../../config/values/address.ts';
import { FIREWALL_FILE } from '../../system/firewall-probe.ts';
import { PORTS } from '../cluster-file/cluster-spec.ts';

export const CONFIG_DIR = '/etc/kornak';
export const UNIT_DIR = '/etc/systemd/system';
export const TLS_DIR = `${CONFIG_DIR}/tls`;
export const SECRETS_DIR = `${CONFIG_DIR}/secrets`;
export const ETCD_DIR = `${CONFIG_DIR}/etcd`;

export const PATHS = {
  manifest: `${CONFIG_DIR}/setup.json`,
  /** Exists while a running server is being adopted. */
  adoption: `${CONFIG_DIR}/adoption.json`,
  /** Exists on hosts that `--from-backup` has set up. */
  rebuild: `${CONFIG_DIR}/rebuild.json`,
  /** Exists on hosts that `setup recover` has recovered. */
  recovery: `${CONFIG_DIR}/recovery.json`,
  clusterFile: `${CONFIG_DIR}/${APPLIED_FILE_NAME}`,
  /** Who applied `clusterFile`. It may be absent. */
  fileRecord: `${CONFIG_DIR}/applied-by.json`,
  secretsHistory: `${CONFIG_DIR}/secrets-history.json`,
  secretsRevisions: `${CONFIG_DIR}/applied-secrets.json`,
  member: `${CONFIG_DIR}/kornak.yml`,
  router: `${CONFIG_DIR}/router.yml`,
  haproxy: `${CONFIG_DIR}/haproxy.cfg`,
  pgbouncer: `${CONFIG_DIR}/pgbouncer.ini`,
  pgbouncerHba: `${CONFIG_DIR}/pgbouncer-hba.conf`,
  pgbouncerUsers: `${SECRETS_DIR}/pgbouncer-users.txt`,
  pgbouncerStop: `${CONFIG_DIR}/pgbouncer-stop.nft`,
  drainScript: `${CONFIG_DIR}/drain.sh`,
  gate: `${CONFIG_DIR}/gate.env`,
  keepalived: `${CONFIG_DIR}/keepalived.conf`,
  virtualIpScript: `${CONFIG_DIR}/virtual-ip.sh`,
  /** kornak-router.service creates its directory. */
  pauseRecord: '/run/kornak-router/pause.json',
  firewall: FIREWALL_FILE,
  authority: `${TLS_DIR}/ca.crt`,
  etcd: `${ETCD_DIR}/etcd.env`,
  /** etcd reads the initial cluster only at its first start, so a later change of members restarts nothing. */
  etcdInitial: `${ETCD_DIR}/initial-cluster.env`,
  etcdData: '/var/lib/kornak-etcd/data',
  /** kornak.service creates it. */
  agentLogs: '/var/log/kornak',
  /** Has an empty file UNIT.ACTION from before a file changes until the service has been reloaded or restarted. */
  pending: '/var/lib/kornak-setup/pending',
} as const;

/** In the order in which they start. The package has the units of the agent, the router and the gate. */
export const UNITS = {
  firewall: 'kornak-firewall.service',
  etcd: 'kornak-etcd.service',
  agent: 'kornak.service',
  haproxy: 'kornak-haproxy.service',
  pgbouncer: 'kornak-pgbouncer.service',
  router: 'kornak-router.service',
  gate: 'kornak-gate.service',
  keepalived: 'kornak-keepalived.service',
} as const;

export type Unit = (typeof UNITS)[keyof typeof UNITS];

export function binDir(version: number): string {
  return `/usr/lib/postgresql/${version}/bin`;
}

export function defaultDataDir(version: number | '*', cluster: string): string {
  return `/var/lib/postgresql/${version}/${cluster}`;
}

export function stateDirOf(dataDir: string): string {
  return `${dataDir}.kornak`;
}

/** The credentials for an existing etcd. Each is in SECRETS_DIR as etcd.KEY. */
export const ETCD_SECRETS = ['password', 'cacert', 'cert', 'key'] as const;

/** The agent's passwords. They have the same file names in the secrets directory beside the cluster file. */
export const SYSTEM_PASSWORDS = ['superuser', 'replication', 'rewind', 'restapi'] as const;

export function passwordPath(name: (typeof SYSTEM_PASSWORDS)[number]): string {
  return `${SECRETS_DIR}/${name}.password`;
}

export function clientUrl(address: string): string {
  return `https://${hostPortText({ host: address, port: PORTS.etcdClient })}`;
}

export function peerUrl(address: string): string {
  return `https://${hostPortText({ host: address, port: PORTS.etcdPeer })}`;
}
