// Keeps machines that were declared lost out of the recovered cluster (ADR 46). The survivors do all the work, because a lost machine
// returns with whatever version of Kornak it had.
import { isIPv6 } from 'node:net';
import { hostPortText } from '../../config/values/address.ts';
import { keysBelow } from '../../core/layout/keys.ts';
import { encodeRestore } from '../../core/layout/restore-key.ts';
import { DISASTER_RECOVERY } from '../../core/model/restore.ts';
import { RECOVER_ERRORS } from '../../errors/features/recover.ts';
import { Refusal } from '../../system/refusal.ts';
import { shellFile } from '../../system/shell-file.ts';
import { shellCommand } from '../../system/shell-quote.ts';
import { writeScript } from '../apply/host-actions.ts';
import { type Host, hostLabel, hostsWith, PORTS } from '../cluster-file/cluster-spec.ts';
import { type LeavingHost, type Observation, ownSystemId } from '../observe/facts.ts';
import { RECORD_PATH, recordOn, RECOVERY_FILE, type RecoveryRecord } from '../observe/recovery-record.ts';
import type { Plan, Step } from '../plan/step.ts';
import { SERVICES } from '../remote/services.ts';
import { CONFIG_DIR, ETCD_DIR, UNIT_DIR, UNITS } from '../render/layout.ts';
import { publicFile } from '../render/managed-file.ts';

const SCRIPT_PATH = `${CONFIG_DIR}/fence.sh`;
const UNIT = 'kornak-fence.service';
const RULE_PRIORITY = 75;

/** The fence leaves an etcd with this key alone: it is the recovered one, or already has the stop request. */
export function markerKey({ id }: Pick<RecoveryRecord, 'id'>): string {
  return `/kornak-recovery/${id}`;
}

const deleteRule = ({ address }: Host): string =>
  shellCommand('ip', isIPv6(address) ? '-6' : '-4', 'rule', 'del', 'priority', String(RULE_PRIORITY), 'to', address);

/** In the format of `etcdctl txn`. Agents of every release that had setup obey this request. */
function stopTransaction(record: RecoveryRecord): readonly string[] {
  const run = { id: record.id, kind: DISASTER_RECOVERY, member: 'a surviving host', phase: 'stopping' } as const;
  const request = [keysBelow(record.prefix).restore, encodeRestore({ run, restored: undefined })];
  const puts = [request, [markerKey(record), 'stopped']].map((pair) => pair.map((text) => JSON.stringify(text)));
  return [`create("${markerKey(record)}") = "0"`, '', ...puts.map((pair) => `put ${pair.join(' ')}`), '', ''];
}

function fenceScript(record: RecoveryRecord): string {
  const etcd = hostsWith('etcd', record.lost).map(({ address: host }) =>
    hostPortText({ host, port: PORTS.etcdClient }),
  );
  return shellFile('setup/recover/fence.sh', {
    LOST_ADDRESSES: record.lost.map(({ address }) => address).join(' '),
    LOST_ETCD: etcd.join(' '),
    FENCED_PORTS: [PORTS.etcdClient, PORTS.etcdPeer, PORTS.api, record.postgresPort].join(' '),
    RULE_PRIORITY,
    TLS_DIR: ETCD_DIR,
    STOP_REQUEST: stopTransaction(record).join('\n'),
  });
}

const UNIT_TEXT = `[Unit]
Description=Kornak fence, which keeps lost machines out of a recovered cluster
Wants=network-online.target
After=network-online.target
Before=${UNITS.etcd} ${UNITS.agent}

[Service]
ExecStartPre=/bin/bash ${SCRIPT_PATH} block
ExecStart=/bin/bash ${SCRIPT_PATH} watch
SyslogIdentifier=kornak-fence
Restart=always
RestartSec=3s
ProtectSystem=strict
NoNewPrivileges=yes

[Install]
WantedBy=multi-user.target
`;

export function recordScript(record: RecoveryRecord): string {
  if (record.isFinished && record.lost.length === 0) return `rm -f ${RECORD_PATH}`;
  return writeScript(publicFile(RECORD_PATH, RECOVERY_FILE.text(record)));
}

export function namesOf(hosts: readonly Pick<Host, 'name'>[]): string {
  return hosts.map(({ name }) => name).join(', ');
}

/** Makes the host fence exactly the lost hosts of `record`. The record comes last, so that an interrupted step is planned again. */
export function fenceStep(host: LeavingHost, record: RecoveryRecord): Step {
  const unitPath = `${UNIT_DIR}/${UNIT}`;
  const lifted = recordOn([host])?.lost.filter((old) => !record.lost.some((it) => it.address === old.address)) ?? [];
  const install = [
    writeScript(publicFile(SCRIPT_PATH, fenceScript(record))),
    writeScript(publicFile(unitPath, UNIT_TEXT)),
    `bash ${SCRIPT_PATH} block`,
    SERVICES.enable(UNIT),
    SERVICES.start(UNIT),
  ];
  const remove = [`[ ! -e ${unitPath} ] || ${SERVICES.disable(UNIT)}`, `rm -f ${unitPath} ${SCRIPT_PATH}`];
  const script = [
    `mkdir -p ${CONFIG_DIR}; [ ! -e ${unitPath} ] || ${SERVICES.stop(UNIT)}`,
    ...lifted.map((each) => `while ${deleteRule(each)} 2>/dev/null; do :; done`),
    ...(record.lost.length === 0 ? remove : install),
    recordScript(record),
  ];
  const changes = [
    ...(lifted.length === 0 ? [] : [`stop fencing ${namesOf(lifted)}`]),
    ...(record.lost.length === 0 ? [] : [`fence ${namesOf(record.lost)} with ${UNIT}`]),
  ];
  return { kind: 'runScript', host, title: changes.join('; ') || 'record the recovery', script: script.join('\n') };
}

/** The steps after which all `hosts` fence the lost hosts of `record`, except those at the addresses of `admitted`. */
export function admitSteps(
  hosts: readonly LeavingHost[],
  record: RecoveryRecord,
  admitted: readonly Host[],
): readonly Step[] {
  const lost = record.lost.filter(({ address }) => !admitted.some((host) => host.address === address));
  return hosts
    .filter((host) => namesOf(recordOn([host])?.lost ?? []) !== namesOf(lost))
    .map((host) => fenceStep(host, { ...record, lost }));
}

/** For `apply`. Throws Refusal if it would continue half a recovery, or start a lost machine with its old data. */
export function checkRecovery(hosts: readonly LeavingHost[]): void {
  const record = recordOn(hosts);
  for (const host of hosts) {
    const values = { host: hostLabel(host), name: host.name };
    const isLost = record?.lost.some(({ address }) => address === host.address) === true;
    if (!isLost && recordOn([host])?.isFinished === false) throw new Refusal(RECOVER_ERRORS.unfinished(values));
    if (isLost && (ownSystemId(host.facts) !== undefined || host.facts?.hasEtcdData === true))
      throw new Refusal(RECOVER_ERRORS.hasOldState(values));
  }
}

/** For `apply`, after `checkRecovery`. A new machine at a lost one's address is let in, and fences those that are still lost. */
export function withFence(plan: Plan, { hosts, leaving }: Observation): Plan {
  const record = recordOn([...hosts, ...leaving]);
  if (record === undefined) return plan;
  const reachable = leaving.filter(({ facts }) => facts !== undefined);
  const stage = (title: string, steps: readonly Step[]) =>
    steps.length === 0 ? [] : [{ title, isParallel: true, steps }];
  const removed = plan.isComplete ? admitSteps(reachable, record, record.lost) : [];
  return {
    ...plan,
    stages: [
      ...stage('Update the fence against lost machines', admitSteps([...hosts, ...reachable], record, hosts)),
      ...plan.stages,
      ...stage('Take the fence off the removed hosts', removed),
    ],
  };
}
