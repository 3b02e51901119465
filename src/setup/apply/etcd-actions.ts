// Changes of etcd's membership. Each reads the members again before it acts, because the outcome of a request may be unknown.
import { keysFor } from '../../core/layout/keys.ts';
import type { Host } from '../cluster-file/cluster-spec.ts';
import { etcdctl, healthCommand, isInQuorum, membersScript, parseMembers } from '../observe/etcd-members.ts';
import { PATHS, peerUrl, UNITS } from '../render/layout.ts';
import type { EtcdMember } from '../observe/facts.ts';
import { quorumRisk } from '../plan/etcd-quorum.ts';
import { SERVICES } from '../remote/services.ts';
import { initialCluster } from '../render/etcd-files.ts';
import { publicFile } from '../render/managed-file.ts';
import { restartScript, startScript, writeScript } from './host-actions.ts';
import type { StepRunner } from './step-runner.ts';

/** etcd refuses a change of members until all have been connected for 5 s. */
const CHANGE_MS = 60_000;
const HEALTHY_MS = 120_000;
const NO_QUORUM = 'etcd has no quorum';

async function readMembers(runner: StepRunner, hosts: readonly Host[]): Promise<readonly EtcdMember[] | undefined> {
  return parseMembers((await runner.try(membersScript(hosts.map(({ address }) => address)))).stdout);
}

export function waitEtcd(runner: StepRunner): Promise<void> {
  const isHealthy = async (): Promise<boolean> =>
    isInQuorum((await runner.try(healthCommand([runner.host.address]))).stdout, runner.host.address);
  return runner.until(
    HEALTHY_MS,
    async () => ((await isHealthy()) ? undefined : 'it has not joined a quorum'),
    UNITS.etcd,
  );
}

/** If etcd's leader stops before it has handed over, no lease is renewed until the election ends. */
export function moveEtcdLeader(runner: StepRunner): Promise<void> {
  const { host } = runner;
  return runner.until(CHANGE_MS, async () => {
    const status = await runner.try(etcdctl([host.address], 'endpoint', 'status', '--write-out=fields'));
    const [own, leader] = ['MemberID', 'Leader'].map(
      (name) => new RegExp(`^"${name}" : (.+)$`, 'm').exec(status.stdout)?.[1],
    );
    if (own === undefined || own !== leader) return undefined;
    const voters = (await readMembers(runner, [host]))?.filter(({ isLearner }) => !isLearner) ?? [];
    if (voters.length === 1) return undefined;
    const successor = voters.find(({ address, isHealthy }) => address !== host.address && isHealthy);
    if (successor === undefined) return 'no other member of etcd is healthy';
    return (await runner.try(etcdctl([host.address], 'move-leader', successor.id))).why;
  });
}

export async function restartEtcd(runner: StepRunner): Promise<void> {
  await runner.until(CHANGE_MS, async () => {
    const members = await readMembers(runner, [runner.host]);
    // A member that has no quorum cannot cost one.
    return members && quorumRisk(members, 'restart', runner.host.address);
  });
  await runner.change(restartScript(UNITS.etcd), HEALTHY_MS, UNITS.etcd);
}

/** The member starts as a learner, which has no vote, so a member that fails to start costs no quorum. */
export async function joinEtcd(runner: StepRunner, peers: readonly Host[], orCreate: boolean): Promise<void> {
  const { host } = runner;
  const endpoints = peers.map(({ address }) => address);
  const own = (members: readonly EtcdMember[]) => members.find(({ address }) => address === host.address);
  const before = orCreate && peers.length > 0 ? await readMembers(runner, peers) : undefined;
  if (orCreate && before === undefined) {
    await runner.change(startScript(UNITS.etcd));
    return;
  }
  if (own(before ?? [])?.hasStarted === true)
    await runner.fail('this member has lost its data; apply the file without --local to replace it');
  await runner.until(CHANGE_MS, async () => {
    const members = await readMembers(runner, peers);
    if (members === undefined) return NO_QUORUM;
    if (own(members) !== undefined) return startMember(runner, members).then(() => undefined);
    const risk = quorumRisk(members, 'add', host.address);
    if (risk !== undefined) return risk;
    // Data from an earlier membership would keep the old identity.
    await runner.change(
      `${SERVICES.stop(UNITS.etcd)}\n[ ! -e ${PATHS.etcdData} ] || mv -T ${PATHS.etcdData} ${PATHS.etcdData}.$(date +%s)`,
    );
    return (
      await runner.try(
        etcdctl(endpoints, 'member', 'add', host.name, '--learner', `--peer-urls=${peerUrl(host.address)}`),
      )
    ).why;
  });
  const promote = async (): Promise<string | undefined> => {
    const member = own((await readMembers(runner, peers)) ?? []);
    if (member === undefined) return NO_QUORUM;
    return member.isLearner ? (await runner.try(etcdctl(endpoints, 'member', 'promote', member.id))).why : undefined;
  };
  await runner.until(HEALTHY_MS, promote, UNITS.etcd);
  await waitEtcd(runner);
}

async function startMember(runner: StepRunner, members: readonly EtcdMember[]): Promise<void> {
  // A member has no name until it has started.
  const named = members.map((member) =>
    member.address === runner.host.address ? runner.host : { ...member, name: member.name || member.id },
  );
  const initial = publicFile(PATHS.etcdInitial, initialCluster(named, 'existing'));
  await runner.change(`${writeScript(initial)}\n${startScript(UNITS.etcd)}`);
}

export function leaveEtcd(runner: StepRunner, { address }: Host): Promise<void> {
  const { host } = runner;
  return runner.until(CHANGE_MS, async () => {
    const members = await readMembers(runner, [host]);
    if (members === undefined) return NO_QUORUM;
    const [leaving, staying] = [address, host.address].map((each) => members.find((member) => member.address === each));
    if (leaving === undefined) return undefined;
    const risk = quorumRisk(members, 'remove', address);
    if (risk !== undefined) return risk;
    // This avoids an election. It fails harmlessly if the member is not etcd's leader.
    if (leaving.isHealthy && staying !== undefined) await runner.try(etcdctl([address], 'move-leader', staying.id));
    return (await runner.try(etcdctl([host.address], 'member', 'remove', leaving.id))).why;
  });
}

/** The key of a stopped agent would stay for `ttl`, raise an alert and keep its slots. If this fails, it still expires. */
export async function deleteMemberKey(runner: StepRunner, name: string): Promise<void> {
  const key = keysFor('/service/', runner.context.spec.name).member(name);
  await runner.try(etcdctl([runner.host.address], 'del', key));
}
