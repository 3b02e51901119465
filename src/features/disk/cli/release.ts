// kornakctl release-reserve
import { namedCluster } from '../../../client/read-cluster.ts';
import { reasonOf } from '../../../core/basics/thrown.ts';
import { sizeText } from '../../../core/model/units.ts';
import { confirmPlan, type PlanFlags, print } from '../../../ctl/confirm-plan.ts';
import type { Session } from '../../../ctl/session.ts';
import { CTL_ERRORS } from '../../../errors/ctl.ts';
import { DISK_ERRORS } from '../../../errors/features/disk.ts';
import { formatProblem, type Problem } from '../../../errors/problem.ts';
import { Refusal } from '../../../system/refusal.ts';
import type { Release } from '../api.ts';
import { findTargets } from './targets.ts';
import type { ReleaseFlags } from '../commands.ts';

interface Flags extends ReleaseFlags {
  readonly configFile: string | undefined;
}

interface Outcome extends Release {
  readonly member: string;
  readonly problem?: Problem;
}

const QUESTION = 'Whatever filled the disks can fill the reserve too. Have you stopped it?';
export const AFTER_RELEASE =
  'Free space now, as with TRUNCATE. The reserve returns once the cluster is healthy and has room.';

/** Throws Refusal if the operator declines. */
export async function confirmRelease(flags: PlanFlags, terminal: Session['terminal']): Promise<void> {
  const plan = { question: QUESTION, declined: CTL_ERRORS.declined({ action: 'release' }) };
  // The members report a dry run themselves.
  if (flags.dryRun !== true) await confirmPlan(plan, flags, terminal);
}

export async function releaseReserve(named: string | undefined, flags: Flags, session: Session): Promise<number> {
  const cluster = namedCluster(named, session);
  const { terminal } = session;
  const isDryRun = flags.dryRun === true;
  const { names, isComplete, release } = await findTargets(cluster, flags, session);
  await confirmRelease(flags, terminal);
  const members = await Promise.all(
    names.map((member) =>
      release(member, isDryRun).then(
        ({ reserves }): Outcome => ({ member, reserves }),
        (error: unknown): Outcome => ({ member, reserves: [], problem: failure(member, reasonOf(error)) }),
      ),
    ),
  );
  const problems = members.flatMap(({ problem }) => problem ?? []);
  if (!isComplete) problems.push(failure('every other member', 'neither etcd nor an agent has named the members'));
  const reserves = members.flatMap((each) => each.reserves);
  if (problems.length === 0 && reserves.length === 0)
    throw new Refusal(DISK_ERRORS.noReserve({ members: names.join(', ') }));
  const lines = members.flatMap((each) => linesOf(each, isDryRun));
  print({ session, flags }, lines, { cluster, dry_run: isDryRun, is_complete: isComplete, members });
  if (!isDryRun && flags.local !== true && reserves.some(({ bytes }) => bytes > 0)) terminal.talk(AFTER_RELEASE);
  for (const problem of problems) terminal.talk(formatProblem(problem));
  return problems.length === 0 ? 0 : 1;
}

function failure(member: string, detail: string): Problem {
  return DISK_ERRORS.notReleased({ member, detail });
}

function linesOf({ member, reserves, problem }: Outcome, isDryRun: boolean): readonly string[] {
  if (reserves.length === 0 && problem === undefined) return [`${member}: has no reserve`];
  return reserves.map(({ path, bytes, free_bytes: free }) => {
    const done =
      bytes === 0 ? 'had already released' : `${isDryRun ? 'would release' : 'released'} ${sizeText(bytes)} in`;
    return `${member}: ${done} ${path}; ${sizeText(free)} free`;
  });
}
