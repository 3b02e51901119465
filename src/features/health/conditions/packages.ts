// An update that has broken a running PostgreSQL, and updates that have waited too long.
import { type Conditions, eachServer, type Symptoms } from '../condition.ts';
import type { MemberFacts } from '../facts/member-facts.ts';
import { ctl } from '../fixes.ts';
import type { Snapshot } from '../snapshot.ts';
import type { Thresholds } from '../thresholds.ts';
import { whileMixed } from './releases.ts';

const DAY_S = 86_400;
const WEEK_S = 7 * DAY_S;
const NAMED_MAX = 5;

export const PACKAGE_CONDITIONS = {
  library_unloadable: {
    title: 'update broke new sessions',
    severity: 'critical',
    about: 'member',
    hurtsClients: true,
    heldBySetupMs: 3_600_000,
    hint: 'restart PostgreSQL now with "kornakctl restart CLUSTER --rolling --no-prepare"',
    detect: eachServer(({ member, library_errors: errors }, _, { cluster, members }) =>
      errors?.slice(0, 1).map((error) => ({
        topic: `outdated postgres ${member}`,
        summary: `PostgreSQL on ${member} was updated without a restart, and new sessions fail: ${error}`,
        evidence: errors.slice(1),
        fix: 'Restart PostgreSQL now. Then install the same version on every member.',
        commands: [ctl('restart', cluster, ...(members.length > 1 ? ['--rolling'] : []), '--no-prepare')],
      })),
    ),
  },
  security_update_overdue: {
    title: 'security update overdue',
    severity: 'warning',
    about: 'member',
    hint: 'run "kornakctl setup update cluster.yml --all" at a quiet time, or set updates.window in the cluster file',
    detect: eachServer(overdueUpdates),
  },
  reboot_overdue: {
    title: 'reboot overdue',
    severity: 'warning',
    about: 'member',
    hint: 'run "kornakctl setup update cluster.yml --all" at a quiet time, or set updates.window in the cluster file',
    detect: eachServer(overdueReboot),
  },
} satisfies Conditions;

function overdueUpdates({ member, updates }: MemberFacts, _: Thresholds, snapshot: Snapshot): Symptoms {
  const overdue = updates?.security.filter(({ seconds }) => seconds >= WEEK_S);
  return overdue?.slice(0, 1).map(({ seconds }) => {
    const names = overdue.slice(0, NAMED_MAX).map(({ name }) => name);
    return {
      summary: `security updates have waited on ${member} for ${daysText(seconds)}: ${names.join(', ')}${overdue.length > NAMED_MAX ? ' and others' : ''}`,
      evidence: overdue.map(({ name, installed, available }) => `${name}: ${installed} -> ${available}`),
      fix: 'Run the command at a quiet time, where you keep the cluster file. With updates.window in that file, the nodes do this by themselves.',
      commands: [updateCommand(snapshot)],
      ...whileMixed(snapshot),
    };
  });
}

function overdueReboot({ member, updates }: MemberFacts, _: Thresholds, snapshot: Snapshot): Symptoms {
  if (updates === undefined) return undefined;
  const seconds = updates.reboot_seconds ?? 0;
  if (seconds < WEEK_S) return [];
  return [
    {
      summary: `an update on ${member} has waited for a reboot for ${daysText(seconds)}`,
      fix: 'Reboot the hosts in turn at a quiet time. Run the command where you keep the cluster file.',
      commands: [updateCommand(snapshot)],
      ...whileMixed(snapshot),
    },
  ];
}

function updateCommand({ members }: Snapshot): string {
  return ctl('setup', 'update', 'cluster.yml', '--all', ...(members.length > 1 ? [] : ['--allow-downtime']));
}

function daysText(seconds: number): string {
  return `${Math.floor(seconds / DAY_S)} days`;
}
