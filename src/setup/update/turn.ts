// The steps of a host's turn that keep its PostgreSQL from serving as the primary while its packages change.
import { rm } from 'node:fs/promises';
import { isSynchronousStandby } from '../../client/members/roles.ts';
import { configOf, lockHolder } from '../../client/planned-work/facts.ts';
import { successorsOf } from '../../client/planned-work/successors.ts';
import { whyNotReady } from '../../client/planned-work/verdict.ts';
import { reasonOf } from '../../core/basics/thrown.ts';
import { pidFrom } from '../../postgres/access/processes/find-postmaster.ts';
import { UPDATE_MARKER, updateMarkerText } from '../../postgres/observe/fitness/update-marker.ts';
import { readIfPresent, replaceFile } from '../../system/write-file.ts';
import { STOP_MS, switchover, whyNotMember } from '../apply/cluster-actions.ts';
import { type StepRunner, unprepared } from '../apply/step-runner.ts';
import { kornakctl } from '../observe/live-cluster.ts';
import type { HostCheck } from '../plan/update-steps.ts';
import { defineCall } from '../remote/call.ts';
import type { Health } from './host-verdict.ts';
import { nextMove } from './next-move.ts';

/** `asksDoctor` adds the findings, which takes seconds. */
export type ReadHealth = (runner: StepRunner, asksDoctor: boolean) => Promise<Health>;

/** A replica that was just rebooted may have much WAL to fetch. */
export const READY_MS = 300_000;
/** In addition to one cycle of the replica and one of the leader. */
const LEAVE_MS = 10_000;
/** Something else may keep moving the primary back to this host. */
const MOVES_MAX = 2;

export const MARK_UPDATE = defineCall({
  name: 'tell the agent about the update',
  async run({ dataDir, isUpdating }: { readonly dataDir: string; readonly isUpdating: boolean }): Promise<void> {
    const pid = isUpdating ? pidFrom(await readIfPresent(`${dataDir}/postmaster.pid`)) : undefined;
    if (pid === undefined) await rm(UPDATE_MARKER, { force: true });
    else await replaceFile({ path: UPDATE_MARKER, mode: 0o644, owner: undefined }, updateMarkerText(pid, Date.now()));
  },
});

function mark(runner: StepRunner, isUpdating: boolean): Promise<void> {
  return runner.call(MARK_UPDATE, { dataDir: runner.context.fixed['postgresql.data_dir'], isUpdating });
}

/** Removes the marker if `work` fails, because no restart will then end it. */
export async function unmarkingOnFailure(runner: StepRunner, work: () => Promise<void>): Promise<void> {
  try {
    await work();
  } catch (error) {
    await mark(runner, false).catch((cause: unknown) =>
      runner.context.warn(`${runner.host.name} may be chosen last in a failover for up to an hour: ${reasonOf(cause)}`),
    );
    throw error;
  }
}

/** Waits until the cluster can do without the host. If that has become the primary, it hands over first. */
export function checkWithout(runner: StepRunner, check: HostCheck, read: ReadHealth): Promise<void> {
  const { host, context } = runner;
  let moves = 0;
  return runner.until(READY_MS, async () => {
    const health = await read(runner, check.caution !== 'online');
    // Either kind of move restarts PostgreSQL.
    const move = nextMove(
      host,
      { ...check, isOutdated: check.isOutdated === true && moves === 0 },
      context.spec,
      health,
    );
    if (move.kind === 'wait') return { why: move.reason, progress: String(moves) };
    if (move.kind === 'continue') return check.awaitsMember === true || moves > 0 ? whyNotMember(runner) : undefined;
    if (moves >= MOVES_MAX) await runner.fail('it keeps becoming the primary');
    moves += 1;
    if (move.kind === 'switchover') {
      context.warn(`${host.name} has become the primary during its update; switching over`);
      await switchover(runner, move.candidates, { isUpdating: true, isRepair: check.isOutdated === true });
    } else {
      context.warn(`restarting PostgreSQL on ${host.name} early, so that it loads the new packages`);
      await runner.change(earlyRestartScript(context.spec.name, host.name, move.role), STOP_MS);
    }
    return { why: 'its PostgreSQL has just restarted', progress: String(moves) };
  });
}

/** Restarts only PostgreSQL. It refuses while a package is half installed, because the server might not start again. */
export function earlyRestartScript(cluster: string, name: string, role: 'primary' | 'replica'): string {
  return `if dpkg-query -W -f '\${db:Status-Status}\\n' | grep -x half-installed >/dev/null; then
    echo 'PostgreSQL needs a restart, but a package is half installed ("dpkg --audit" names it)' >&2; exit 1; fi
    ${unprepared(kornakctl('restart', cluster, name, '--role', role, '--force'))}`;
}

/** Has the leader choose another synchronous standby. If the cluster gets into trouble meanwhile, it repeats the `check`. */
export function leaveSync(runner: StepRunner, check: HostCheck, read: ReadHealth): Promise<void> {
  return unmarkingOnFailure(runner, async () => {
    for (let tries = 0; tries <= MOVES_MAX; tries += 1) {
      await mark(runner, true);
      if (await awaitReplacement(runner, check, read)) return;
      await mark(runner, false);
      await checkWithout(runner, check, read);
    }
    await runner.fail('the cluster does not stay healthy for long enough');
  });
}

/** Waits while a spare could take the member's place in /sync. Returns whether the `check` still passes. */
async function awaitReplacement(runner: StepRunner, check: HostCheck, read: ReadHealth): Promise<boolean> {
  const { host, context } = runner;
  const startMs = performance.now();
  let mayInstall = false;
  await runner.until(READY_MS, async () => {
    const health = await read(runner, false);
    mayInstall = nextMove(host, check, context.spec, health).kind === 'continue';
    if (!mayInstall || !isReplaceable(host.name, health)) return undefined;
    const limitMs = Math.min(2 * configOf(health).loopWaitMs + LEAVE_MS, READY_MS / 2);
    if (performance.now() - startMs < limitMs) return 'it is still in /sync';
    context.warn(
      `${host.name} stays a synchronous standby during its update, because the leader has not replaced it in time`,
    );
    return undefined;
  });
  return mayInstall;
}

/** Whether the member is a synchronous standby whose place a spare can take. */
function isReplaceable(name: string, health: Health): boolean {
  const leader = lockHolder(health)?.name;
  const others = successorsOf(health).filter(
    (member) =>
      member.name !== name &&
      (member.data.tags?.['replicatefrom'] ?? leader) === leader &&
      whyNotReady(member, health) === undefined,
  );
  const isListed = health.members.some((member) => member.name === name && isSynchronousStandby(member));
  return isListed && others.length >= configOf(health).synchronousNodeCount;
}
