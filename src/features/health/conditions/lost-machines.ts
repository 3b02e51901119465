// After `setup recover`: what the survivors say about the lost machines, and what those say if they run again.
import { DISASTER_RECOVERY } from '../../../core/model/restore.ts';
import { HA_ERRORS } from '../../../errors/ha.ts';
import { assessed, type Assessment, type Conditions, type Fix, wholeCluster } from '../condition.ts';
import { ctl } from '../fixes.ts';
import { inspected, type Snapshot } from '../snapshot.ts';

export const LOST_MACHINE_CONDITIONS = {
  machines_fenced: {
    title: 'lost machines fenced',
    severity: 'info',
    about: 'cluster',
    quiet: 'advice',
    hint: 'replace them, or run "kornakctl setup recover" with --returned or --destroyed',
    detect: wholeCluster((snapshot) => {
      const names = fencedNames(snapshot);
      const summary = `setup recover declared ${names.join(' and ')} lost, and the fence is still in place`;
      const causes = names.map((name) => `member_down/${name}`);
      return names.length === 0 ? [] : [{ summary, causes, ...fencedFix(names) }];
    }),
  },
} satisfies Conditions;

export function fencedNames(snapshot: Snapshot): readonly string[] {
  return [...new Set(inspected(snapshot).flatMap(({ fenced_hosts: names }) => names))];
}

export function fencedFix(names: readonly string[]): Fix {
  const fix = [
    'A machine that was declared lost cannot rejoin with its old data.',
    'If it runs again, run both commands where you keep the cluster file. If it was reinstalled, run only the second.',
    'If it can never start again, use --destroyed instead of --returned.',
  ];
  return { fix: fix.join(' '), commands: returnCommands(names) };
}

function returnCommands(names: readonly string[]): readonly string[] {
  const recover = ctl('setup', 'recover', 'cluster.yml', '--returned', names.join(',') || 'NAMES');
  return [recover, ctl('setup', 'apply', 'cluster.yml')];
}

/** Whether the snapshot is of the old cluster. Its etcd loses the quorum again when one of its machines is taken back. */
export function isDeclaredLost({ view, lastView }: Snapshot): boolean {
  return (view ?? lastView)?.restore?.value?.run?.kind === DISASTER_RECOVERY;
}

/**
 * Replaces each condition in the old cluster, where the survivors look dead. The alerts only resolve the outage that they
 * may have reported while starting. Their older alerts now belong to the survivors, and stay undecided.
 */
export function assessWhileLost(condition: string, { history, members }: Snapshot): readonly Assessment[] {
  if (history !== undefined) {
    const isOutage = ['no_primary', 'member_isolated', 'etcd_unreachable'].includes(condition);
    return isOutage ? ['', history.observer ?? ''].flatMap((member) => assessed(member, [])) : [];
  }
  if (condition !== 'no_primary') return [];
  const answering = members.filter(({ status }) => status !== undefined);
  const fix = [
    'Leave the survivors as they are: they only look dead from here, because they fence these machines.',
    'Run the commands where you keep the cluster file. They set the old data aside, and clone the database.',
  ];
  const symptom = {
    summary: HA_ERRORS.declaredLost().message,
    evidence: answering.map(({ name, status }) => `${name} is ${status?.state} (${status?.role})`),
    fix: fix.join(' '),
    commands: returnCommands(answering.map(({ name }) => name)),
  };
  return assessed('', [symptom]);
}
