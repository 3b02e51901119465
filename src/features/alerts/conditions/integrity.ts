// The conditions that endanger the data slowly: wraparound, damaged pages, and software that has changed under a running server.
import { durationText } from '../../../core/model/units.ts';
import { shellCommand } from '../../../system/shell-quote.ts';
import { ctl, restartEtcd } from '../../monitor/doctor/checks/check.ts';
import type { Evidence } from '../../monitor/doctor/evidence.ts';
import type { Finding } from '../../monitor/doctor/report.ts';
import type { MemberFacts } from '../../monitor/facts/member-facts.ts';
import type { OutdatedProgram } from '../../monitor/facts/programs.ts';
import type { DatabaseAge, VacuumHolder } from '../../monitor/facts/workload.ts';
import { type Conditions, eachMember, type Symptom, wholeCluster } from './condition.ts';
import type { Facts } from './facts.ts';

const WRAPAROUND_AGE = 2 ** 31;
const IMMINENT_AGE = 1_800_000_000;
/** A holder that accounts for less of the age is not its cause. */
const HOLDER_SHARE = 0.1;
/** PostgreSQL counts failures until its statistics are reset, even after a repair. */
const CHECKSUM_WINDOW_SECONDS = 7 * 86_400;

export const INTEGRITY_CONDITIONS = {
  wraparound_imminent: {
    title: 'wraparound imminent',
    severity: 'critical',
    about: 'cluster',
    hint: 'remove what holds vacuum back, and run VACUUM in that database now; PostgreSQL will soon refuse writes',
    isNeverHeld: true,
    detect: wholeCluster((facts) => olderThan(IMMINENT_AGE, facts)),
  },
  wraparound: {
    title: 'wraparound approaching',
    severity: 'warning',
    about: 'cluster',
    hint: 'remove what holds vacuum back, then run VACUUM in that database',
    isNeverHeld: true,
    detect: wholeCluster((facts, limits) => olderThan(limits.wraparoundAge, facts)),
  },
  checksum_failure: {
    title: 'damaged pages',
    severity: 'critical',
    about: 'member',
    hint: 'run "kornakctl logs" to see the damaged files, and check the storage of that member',
    isNeverHeld: true,
    detect: eachMember(checksumFailures),
  },
  collation_mismatch: {
    title: 'collation library differs',
    severity: 'warning',
    about: 'member',
    hint: 'install the same C library and ICU versions on all members; if they have changed, rebuild the indexes on text',
    detect: eachMember(collationMismatch),
  },
  outdated_binary: {
    title: 'update awaits a restart',
    severity: 'info',
    about: 'member',
    hint: 'run "kornakctl doctor" for the command that loads the update',
    detect: eachMember(({ member, outdated_programs: programs }) =>
      programs?.map(({ program, path }) => ({
        summary: `${PROGRAM_NAMES[program]} on ${member} still runs an earlier version of ${path}`,
        advice: (evidence) => ({
          evidence: ['the file was replaced after the program started'],
          ...updateFix(program, member, evidence),
        }),
      })),
    ),
  },
} satisfies Conditions;

/** The ages are replicated, but only the primary knows what holds vacuum back. */
function olderThan(ageMax: number, { members }: Facts): readonly Symptom[] | undefined {
  const workload = members?.find(({ postgres }) => postgres?.is_in_recovery === false)?.workload;
  if (workload === undefined) return undefined;
  const { oldest_xid: xid, oldest_multixact: multixact, vacuum_holder: oldest } = workload;
  const holder = oldest !== null && oldest.age >= HOLDER_SHARE * xid.age ? oldest : undefined;
  return [
    ...(xid.age > ageMax ? [ageSymptom('transaction', xid, holder)] : []),
    ...(multixact.age > ageMax ? [ageSymptom('multixact', multixact, holder)] : []),
  ];
}

const RELEASE: Readonly<Record<VacuumHolder['kind'], string>> = {
  session: 'End that session.',
  standby: 'End the oldest transaction on that standby.',
  'prepared transaction': 'Finish that transaction with COMMIT PREPARED or ROLLBACK PREPARED.',
  'replication slot':
    "If it is a replica's slot, end the oldest transaction there. Otherwise start its consumer, or drop it.",
};

function ageSymptom(kind: string, { database, age }: DatabaseAge, holder: VacuumHolder | undefined): Symptom {
  const cause =
    holder === undefined
      ? 'no transaction or slot holds vacuum back'
      : `${holder.kind} ${holder.name} holds vacuum back by ${holder.age} transactions`;
  const first = holder === undefined ? 'Look for autovacuum errors in the log.' : RELEASE[holder.kind];
  return {
    summary: `database ${database} has used ${Math.floor((100 * age) / WRAPAROUND_AGE)}% of its ${kind} IDs; ${cause}`,
    advice: ({ cluster }) => ({
      // Both alerts fire then, and doctor shows one finding.
      ...(age > IMMINENT_AGE && { id: 'wraparound-imminent', severity: 'critical' }),
      evidence: [
        `its oldest ${kind} ID has the age ${age}, and PostgreSQL refuses writes just before ${WRAPAROUND_AGE}`,
      ],
      fix: `${first} Then run VACUUM in database ${database} as a superuser.`,
      commands: [ctl('sessions', cluster), ctl('stats', 'slots', cluster)],
    }),
  };
}

function checksumFailures({ member, workload, postgres }: MemberFacts): readonly Symptom[] | undefined {
  const first = postgres?.is_in_recovery === true ? '' : 'Switch over to a replica whose copy is intact. ';
  return workload?.checksum_failures
    .filter(({ seconds_ago: seconds }) => seconds < CHECKSUM_WINDOW_SECONDS)
    .map(({ database, count, seconds_ago: seconds }) => ({
      summary: `${member} has read a page with a wrong checksum in ${database === null ? 'the shared catalogs' : `database ${database}`}`,
      advice: ({ cluster }) => ({
        evidence: [`failures: ${count}, the last one ${durationText(1000 * seconds)} ago`],
        fix: `${first}Check the storage of ${member}. Reinitialize it only when you have read the damaged table on the primary without an error.`,
        commands: [ctl('logs', cluster, '--member', member, '--since', `${Math.ceil(seconds / 60) + 10}m`)],
      }),
    }));
}

function collationMismatch({ member, collations }: MemberFacts): readonly Symptom[] | undefined {
  if (collations === undefined) return undefined;
  return collations.mismatches.slice(0, 1).map(({ database, recorded, actual }) => ({
    summary: `${member} sorts text with collation version ${actual}, but the indexes of database ${database} were built with ${recorded}`,
    advice: () => ({
      evidence: collations.mismatches.map((it) => `${it.database}: recorded ${it.recorded}, installed ${it.actual}`),
      fix: `Queries on ${member} may miss rows. Install the same C library and ICU versions on all members. If they have changed, rebuild the indexes on text and record the new version.`,
      commands: [ctl('alerts', 'runbook', 'collation_mismatch')],
    }),
  }));
}

const PROGRAM_NAMES = {
  postgres: 'PostgreSQL',
  agent: 'the agent',
  etcd: 'etcd',
  haproxy: 'HAProxy',
  pgbouncer: 'PgBouncer',
} as const;

function updateFix(
  program: OutdatedProgram['program'],
  member: string,
  evidence: Evidence,
): Pick<Finding, 'fix' | 'commands'> {
  const { cluster, members } = evidence;
  const unit = members.find(({ name }) => name === member)?.inspection?.agent_unit ?? 'kornak';
  return {
    postgres: {
      fix: 'Restart PostgreSQL at a quiet time, once every member has the update.',
      commands: [ctl('restart', cluster, ...(members.length > 1 ? ['--rolling'] : []))],
    },
    agent: {
      fix: `Replace the agent on ${member}. PostgreSQL keeps running.`,
      commands: [shellCommand('systemctl', 'kill', '--kill-who=main', '--signal=USR2', unit)],
    },
    etcd: {
      fix: `Restart etcd on ${member} while all other etcd members are healthy.`,
      commands: [restartEtcd(evidence)],
    },
    haproxy: {
      fix: `Reload HAProxy on ${member}.`,
      commands: [shellCommand('systemctl', 'reload', 'kornak-haproxy')],
    },
    pgbouncer: {
      fix: `Restart PgBouncer on ${member} at a quiet time. Its clients must reconnect.`,
      commands: [shellCommand('systemctl', 'restart', 'kornak-pgbouncer')],
    },
  }[program];
}
