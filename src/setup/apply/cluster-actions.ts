// Changes of the running cluster, made on one of its nodes.
import { canTakeOver } from '../../client/members/roles.ts';
import { PREPARATION_MS, type Recheck, RECHECK_VARIABLE } from '../../client/operations/preparation-api.ts';
import { yamlBlock } from '../../config/yaml/yaml-text.ts';
import { slotNameOf } from '../../core/basics/slot-name.ts';
import { isDamaged } from '../../core/model/fitness.ts';
import type { JsonRecord } from '../../core/basics/json-record.ts';
import { LEADER_CHANGE_MS } from '../../core/operations/leader-change.ts';
import { CACHE_ERRORS } from '../../errors/features/cache.ts';
import { HOST_ERRORS } from '../../errors/features/host.ts';
import { livePostmaster, pidFrom, realPath } from '../../postgres/access/processes/find-postmaster.ts';
import { isReady as acceptsConnections } from '../../postgres/access/processes/server-phase.ts';
import { atMost, poll } from '../../system/deadline.ts';
import { shellQuote } from '../../system/shell-quote.ts';
import { readIfPresent } from '../../system/write-file.ts';
import { hostsWith } from '../cluster-file/cluster-spec.ts';
import {
  hasPendingRestart,
  isReady,
  isServing,
  isSynchronousStandby,
  leaderOf,
  type MemberState,
} from '../observe/facts.ts';
import { kornakctl, QUERY_PRIMARY, READ_STATUS, readStatus } from '../observe/live-cluster.ts';
import { column, nodeClient, primarySql, type Servers, serversOf } from '../observe/node-access.ts';
import { clusterFacts, successorsAmong } from '../plan/node-removal.ts';
import { defineCall } from '../remote/call.ts';
import { runCommand } from '../remote/on-host.ts';
import { SERVICES } from '../remote/services.ts';
import { printText } from '../remote/shell.ts';
import { binDir, UNITS } from '../render/layout.ts';
import { stopScript } from './host-actions.ts';
import { reportedError } from './step-failure.ts';
import { type NotYet, type StepRunner, unprepared } from './step-runner.ts';

interface SwitchoverOptions extends Pick<Recheck, 'acceptedLosses'> {
  readonly isUpdating?: boolean;
  readonly isRepair?: boolean;
}

const STALLED_MS = 300_000;
const HANDOVER_MS = 120_000;
/** It includes rebuilding the statistics. */
const PROMOTION_MS = 300_000;
const NOTICED_MS = 20_000;
/** A shutdown checkpoint can take an hour. */
export const STOP_MS = 3_800_000;

/** After these errors of a switchover, no other candidate is tried. */
const CALLED_OFF = [HOST_ERRORS.taskCancelled, CACHE_ERRORS.overtaken, CACHE_ERRORS.cannotSpare];

/** A reading that fails is only a reason to wait. */
function untilMembers(
  runner: StepRunner,
  check: (
    members: readonly MemberState[],
    config: JsonRecord | undefined,
  ) => Promise<NotYet | undefined> | string | undefined,
): Promise<void> {
  return runner.until(HANDOVER_MS, async () => {
    const result = await runner.tryCall(READ_STATUS, {});
    return result.kind === 'answered'
      ? (result.value.why ?? check(result.value.members, result.value.config))
      : result.why;
  });
}

/** A key outlives its server, so it counts only while that accepts connections. Until then, `progress` changes. */
export const READ_OWN_MEMBER = defineCall({
  name: 'read the state of its member',
  async run({ name, dataDir }: { readonly name: string; readonly dataDir: string }, { deadline }) {
    const unit = await runCommand(SERVICES.activeState(UNITS.agent), deadline);
    const pidFile = await readIfPresent(`${dataDir}/postmaster.pid`);
    if (acceptsConnections(pidFile) && livePostmaster(pidFrom(pidFile), realPath(dataDir)) !== undefined)
      return { unit, member: (await readStatus()).members.find((each) => each.name === name), progress: '' };
    const dir = shellQuote(dataDir);
    return {
      unit,
      progress: await runCommand(`{ du -sk ${dir}; stat -c %Y ${dir}/global/pg_control; } || :`, deadline),
    };
  },
});

/** Throws if the agent has exited. */
export async function whyNotMember(runner: StepRunner): Promise<NotYet | undefined> {
  const request = { name: runner.host.name, dataDir: runner.context.fixed['postgresql.data_dir'] };
  const result = await runner.tryCall(READ_OWN_MEMBER, request);
  if (result.kind !== 'answered') return result.why;
  const { unit, member, progress } = result.value;
  if (unit === 'failed') await runner.fail('the agent has exited', UNITS.agent);
  if (member === undefined) return { why: 'it is not a running member', progress };
  const { state, replicationState = state } = member.data;
  return isReady(member) && unit === 'active' ? undefined : `its state is "${replicationState}"`;
}

/** A clone or a recovery may take hours, so the time limit counts from the last change in the data directory. */
export function waitMember(runner: StepRunner): Promise<void> {
  return runner.until(STALLED_MS, () => whyNotMember(runner), UNITS.agent);
}

export function waitPrimary(runner: StepRunner): Promise<void> {
  const { host, context } = runner;
  const request = { ...serversOf({ ...context, nodes: [host] }), query: 'SELECT 1' };
  const check = async (): Promise<string | undefined> => {
    const result = await runner.tryCall(QUERY_PRIMARY, request);
    return result.kind === 'answered' ? undefined : result.why;
  };
  return runner.until(PROMOTION_MS, check, UNITS.agent);
}

/**
 * Moves the primary away from this host. An attempt can pause all clients, so each candidate gets one, and another only if it has become
 * synchronous since. With `isUpdating`, the candidates already have new libraries, so one whose host differs is a last resort.
 * `isRepair` skips the preparation, because the primary's sessions may be failing. Otherwise kornakctl repeats the
 * verdict on planned work after the preparation.
 */
export function switchover(
  runner: StepRunner,
  candidates: readonly string[],
  { isUpdating = false, isRepair = false, acceptedLosses }: SwitchoverOptions = {},
): Promise<void> {
  const { name } = runner.host;
  const nodes = hostsWith('database', runner.context.spec.hosts).map((node) => node.name);
  const recheck: Recheck = { expected: nodes, mayRepair: !isUpdating, acceptedLosses };
  const prelude = `export ${RECHECK_VARIABLE}=${shellQuote(JSON.stringify(recheck))}\n`;
  const tried = new Set<string>();
  const keyOf = (member: MemberState): string => `${member.name} ${member.role}`;
  let last: { readonly why: string; readonly atMs: number } | undefined;
  return untilMembers(runner, async (members, config) => {
    const leader = leaderOf(members);
    if (leader?.name !== name) return leader === undefined ? 'the cluster has no primary' : undefined;
    const serving = members.filter((member) => candidates.includes(member.name) && isServing(member));
    const sound = successorsAmong(
      serving.map((member) => member.name),
      clusterFacts({ members, config }),
    );
    const lastResorts = serving.filter(({ data }) => isUpdating && canTakeOver(data, undefined) && !isDamaged(data));
    const streaming: readonly MemberState[] = sound.length > 0 ? sound : lastResorts;
    const synchronous = streaming.filter(isSynchronousStandby);
    const choices = synchronous.length > 0 ? synchronous : streaming;
    const candidate = choices.find((member) => !tried.has(keyOf(member)));
    if (candidate !== undefined) {
      tried.add(keyOf(candidate));
      const command = kornakctl('switchover', '--leader', name, '--candidate', candidate.name, '--force');
      const { why } = await runner.try(
        isRepair ? unprepared(command) : prelude + command,
        PREPARATION_MS + LEADER_CHANGE_MS,
      );
      if (CALLED_OFF.some(({ code }) => code === reportedError(why)?.code)) await runner.fail(why);
      last = { why, atMs: performance.now() };
      // The attempt's own time does not count against the wait.
      return { why, progress: keyOf(candidate) };
    }
    if (last === undefined) return `none of ${candidates.join(', ')} is streaming and can take over`;
    const mayBecomeSynchronous = synchronous.length === 0 && performance.now() - last.atMs < NOTICED_MS;
    return mayBecomeSynchronous ? last.why : runner.fail(last.why);
  });
}

export async function leaveCluster(runner: StepRunner): Promise<void> {
  const { fixed } = runner.context;
  await untilMembers(runner, async (members) => {
    const leader = leaderOf(members);
    if (leader?.name === runner.host.name) await runner.fail('it has become the primary since the plan was made');
    return leader === undefined ? 'no other node is the primary' : undefined;
  });
  // PostgreSQL outlives an agent that has crashed.
  const control = `runuser -u postgres -- ${binDir(fixed['postgresql.version'])}/pg_ctl -D ${shellQuote(fixed['postgresql.data_dir'])}`;
  await runner.change(
    `${stopScript(UNITS.agent)}\nif ${control} status; then ${control} stop -m fast -t 3600; fi`,
    STOP_MS,
    UNITS.agent,
  );
}

/** The installed kornakctl knows which settings the agents accept. */
export async function editConfig(runner: StepRunner, patch: JsonRecord): Promise<void> {
  await runner.change(patchScript(patch));
}

function patchScript(patch: JsonRecord): string {
  return `${printText(yamlBlock(patch))} | ${kornakctl('edit-config', '--apply', '-', '--force', '--quiet')}`;
}

/** The slot of a removed node would retain WAL until member_slots_ttl has passed, so this lowers it for a moment. */
export const DROP_SLOTS = defineCall({
  name: 'drop the slots of the removed nodes',
  changes: true,
  limitMs: 300_000,
  async run(request: Servers & { readonly names: readonly string[]; readonly slotsTtl: unknown }, { deadline }) {
    const sql = await primarySql(request);
    const areGone = async (): Promise<true | undefined> => {
      const slots = await column(sql, 'SELECT slot_name FROM pg_replication_slots');
      return request.names.every((name) => !slots.includes(slotNameOf(name))) || undefined;
    };
    try {
      await runCommand(patchScript({ member_slots_ttl: 0 }), atMost(deadline, HANDOVER_MS));
      return await poll(areGone, 1_000, atMost(deadline, 30_000));
    } finally {
      await runCommand(patchScript({ member_slots_ttl: request.slotsTtl ?? null }), deadline);
    }
  },
});

export async function dropSlots(runner: StepRunner, names: readonly string[], slotsTtl: unknown): Promise<void> {
  const { spec } = runner.context;
  const expected = hostsWith('database', spec.hosts).map(({ name }) => name);
  await untilMembers(runner, (members) => {
    const listed = members.find(({ name }) => names.includes(name));
    if (listed !== undefined) return `the member key of ${listed.name} has not expired`;
    const ready = members.filter(isReady).map(({ name }) => name);
    const absent = expected.filter((name) => !ready.includes(name));
    return absent.length === 0 ? undefined : `${absent.join(', ')} would lose a slot too, and is not streaming`;
  });
  if ((await runner.call(DROP_SLOTS, { ...serversOf(runner.context), names, slotsTtl })) === undefined)
    runner.context.warn(
      `the slots of ${names.join(', ')} still exist, and retain WAL until member_slots_ttl has passed`,
    );
}

/** A router that was stopped has unregistered itself, and then this fails harmlessly. */
export async function forgetProxy(runner: StepRunner, name: string): Promise<void> {
  await runner.try(kornakctl('routing', 'forget', name));
}

/** The members refuse until they have seen the node stop. A stale alert is no reason to leave the removal unfinished. */
export async function forgetMember(runner: StepRunner, name: string): Promise<void> {
  const forget = kornakctl('alerts', 'forget', name);
  const { isOk, why } = await runner.try(`for _ in 1 2 3 4; do ${forget} 2>&1 && exit; sleep 2; done; ${forget}`);
  if (!isOk) runner.context.warn(`if an alert names ${name}, run "kornakctl alerts forget ${name}" on a node: ${why}`);
}

/** The leader refuses until it has seen its standby stop. A failure must not delay the new standbys. */
export async function continueAlone(runner: StepRunner): Promise<void> {
  const command = kornakctl('continue-alone', '--force');
  const { isOk, why } = await runner.try(`for _ in 1 2; do ${command} 2>&1 && exit; sleep 2; done; ${command}`);
  if (!isOk) runner.context.warn(`if commits wait for a standby, run "kornakctl continue-alone" on a node: ${why}`);
}

/** Returns why it must be repeated, if it must. The leader deletes the permission once it has a synchronous standby. */
export const PERMIT_ALONE = defineCall({
  name: 'let the primary commit alone',
  changes: true,
  async run(): Promise<string | undefined> {
    const { dcs, cluster } = await nodeClient();
    const { view } = await dcs.read(cluster);
    if (view.leader === undefined) return 'the cluster has no leader';
    if (view.sync.value.voters.length > 0) return undefined;
    await dcs.permitAlone(cluster, view.leader, view);
    await dcs.record(cluster, `setup: ${view.leader.name} may acknowledge commits alone until it has a standby`);
    return undefined;
  },
});

export function permitAlone(runner: StepRunner): Promise<void> {
  return runner.until(HANDOVER_MS, async () => {
    const result = await runner.tryCall(PERMIT_ALONE, {});
    return result.kind === 'answered' ? result.value : result.why;
  });
}

export async function rollingRestart(runner: StepRunner, parameters: readonly string[]): Promise<void> {
  // A parameter may turn out to need no restart, so the wait for the members to notice it ends without an error.
  const endMs = performance.now() + (parameters.length === 0 ? 0 : NOTICED_MS);
  let members: readonly MemberState[] = [];
  await untilMembers(runner, (found) => {
    members = found;
    const isNoticed = members.every(hasPendingRestart) || performance.now() > endMs;
    if (members.length === 0) return 'no member is running';
    return isNoticed ? undefined : 'waiting until the members have read the new settings';
  });
  if (!members.some(hasPendingRestart)) return;
  await runner.change(
    kornakctl('restart', runner.context.spec.name, '--rolling', '--pending', '--force'),
    PREPARATION_MS + STOP_MS * members.length,
  );
}
