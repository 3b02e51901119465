import { type Host, hostsWith } from '../cluster-file/cluster-spec.ts';
import { clientUrl, ETCD_DIR, PATHS, peerUrl, UNITS } from './layout.ts';
import type { Blueprint } from './blueprint.ts';
import { GENERATED, type ManagedFile, publicFile } from './managed-file.ts';
import { AFTER_NETWORK, cpuPriority, dropIn, KEEP_RUNNING, sandbox, unitFile } from './unit-file.ts';

export function etcdFiles(host: Host, blueprint: Blueprint): readonly ManagedFile[] {
  const { name, address } = host;
  const { spec, secrets, etcdHosts } = blueprint;
  const tls = (prefix: string) => ({
    [`${prefix}CERT_FILE`]: `${ETCD_DIR}/server.crt`,
    [`${prefix}KEY_FILE`]: `${ETCD_DIR}/server.key`,
    [`${prefix}TRUSTED_CA_FILE`]: `${ETCD_DIR}/ca.crt`,
    [`${prefix}CLIENT_CERT_AUTH`]: 'true',
  });
  const settings = environmentFile({
    NAME: name,
    DATA_DIR: PATHS.etcdData,
    LISTEN_CLIENT_URLS: clientUrl(address),
    ADVERTISE_CLIENT_URLS: clientUrl(address),
    LISTEN_PEER_URLS: peerUrl(address),
    INITIAL_ADVERTISE_PEER_URLS: peerUrl(address),
    INITIAL_CLUSTER_TOKEN: spec.name,
    ...tls(''),
    ...tls('PEER_'),
    AUTO_COMPACTION_RETENTION: '1h',
    PRE_VOTE: 'true',
  });
  const restarts = { units: [UNITS.etcd] };
  return [
    { ...publicFile(`${ETCD_DIR}/ca.crt`, secrets.get('ca.crt') ?? ''), shown: 'path', restarts },
    { ...publicFile(PATHS.etcd, settings), restarts },
    { ...publicFile(PATHS.etcdInitial, initialCluster(etcdHosts, 'new')), isInitial: true },
    // The restart of a single member would be an outage of etcd.
    { ...sandbox(UNITS.etcd, ['MemoryDenyWriteExecute=yes']), ...(etcdHosts.length > 1 && { restarts }) },
    cpuPriority(UNITS.etcd),
    ...(hostsWith('database', spec.hosts).length > 1 ? [dataCheck(host, blueprint)] : []),
    unitFile(
      UNITS.etcd,
      'etcd for Kornak',
      [
        '# With Type=notify, a member without a quorum would hold up the boot and every restart of the agent.',
        'Type=exec',
        'User=etcd',
        `EnvironmentFile=${PATHS.etcd}`,
        `EnvironmentFile=${PATHS.etcdInitial}`,
        'StateDirectory=kornak-etcd',
        'StateDirectoryMode=0700',
        'ExecStart=/usr/bin/etcd',
        ...KEEP_RUNNING,
        'OOMScoreAdjust=-900',
      ],
      [
        ...AFTER_NETWORK,
        '# At shutdown, the agent releases the leader lock while etcd still runs.',
        `Before=${UNITS.agent}`,
      ],
    ),
  ];
}

/** The mark is in the file that a member gets again whenever it joins. A node that has lost its database too may start over. */
function dataCheck({ roles }: Host, { fixed }: Blueprint): ManagedFile {
  const mark = '"# This member has started."';
  const hasData = `test -d ${PATHS.etcdData}/member/wal`;
  const isMarked = `grep -qxF ${mark} ${PATHS.etcdInitial}`;
  const isEmptyNode = roles.includes('database') ? [`! test -e "${fixed['postgresql.data_dir']}/PG_VERSION"`] : [];
  const message = 'this member has lost its data: run kornakctl setup apply, or setup recover if etcd has no quorum';
  return dropIn(UNITS.etcd, 'data', [
    '[Service]',
    '# Members without their data would form an empty cluster, in which a node that lacks commits could become the primary.',
    `ExecCondition=+/bin/sh -c '${[hasData, `! ${isMarked}`, ...isEmptyNode, `! echo ${message}`].join(' || ')}'`,
    `ExecStartPost=-+/usr/bin/timeout 10 sh -c 'until ${hasData}; do sleep 0.1; done; ${isMarked} || echo ${mark} >>${PATHS.etcdInitial}'`,
  ]);
}

export function initialCluster(members: readonly Pick<Host, 'name' | 'address'>[], state: 'new' | 'existing'): string {
  const list = members.map(({ name, address }) => `${name}=${peerUrl(address)}`).join(',');
  return environmentFile({ INITIAL_CLUSTER: list, INITIAL_CLUSTER_STATE: state });
}

function environmentFile(settings: Readonly<Record<string, string>>): string {
  return [`# ${GENERATED}`, ...Object.entries(settings).map(([key, value]) => `ETCD_${key}=${value}`), ''].join('\n');
}
