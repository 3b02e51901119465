// The conditions that endanger the data: damaged WAL, wraparound, and software that has changed under a running server.
import { durationText } from '../../../core/model/units.ts';
import { WAL_PROBLEMS } from '../../../core/model/wal-report.ts';
import { shellCommand } from '../../../system/shell-quote.ts';
import {
  type Conditions,
  eachMember,
  eachServer,
  type Fix,
  type Symptom,
  type Symptoms,
  wholeCluster,
} from '../condition.ts';
import type { MemberFacts } from '../facts/member-facts.ts';
import type { OutdatedProgram } from '../facts/programs.ts';
import type { DatabaseAge, VacuumHolder, WorkloadFacts } from '../facts/workload.ts';
import { ctl, replaceAgent, restartEtcd } from '../fixes.ts';
import type { Snapshot } from '../snapshot.ts';
import { whileMixed } from './releases.ts';
import { needsReindex } from '../../../core/model/fitness.ts';
import type { Thresholds } from '../thresholds.ts';

const WRAPAROUND_AGE = 2 ** 31;
const IMMINENT_AGE = 1_800_000_000;
/** Autovacuum starts to free multixact member space only when half of it is used. */
const MEMBERS_PERCENT = 70;
const IMMINENT_MEMBERS_PERCENT = 85;
/** A younger transaction is not the cause of old multixacts. */
const HOLDER_SECONDS = 600;
/** A holder that accounts for less of the age is not its cause. */
const HOLDER_SHARE = 0.1;

export const INTEGRITY_CONDITIONS = {
  wal_at_risk: {
    title: 'WAL lost or damaged',
    severity: 'critical',
    about: 'member',
    hint: 'do not restart or reinitialize that member before you have read the runbook',
    isNeverHeld: true,
    delay: 'none',
    detect: eachMember(({ name, key }, { view }) => {
      const state = key?.kornak?.wal?.state;
      if (view === undefined || key === undefined || state === 'unverified') return undefined;
      // A replica fetches unreadable WAL again by itself.
      if (state === undefined || state === 'unreadable') return [];
      return [{ summary: `commits may be at risk on ${name}: ${WAL_PROBLEMS[state]} (WAL state "${state}")` }];
    }),
  },
  wal_unchecked: {
    title: 'WAL not checked after a crash',
    severity: 'warning',
    about: 'member',
    hint: 'run "kornakctl events" for the cause (KN8326), and make sure that pg_waldump runs on that member',
    isNeverHeld: true,
    delay: 'none',
    detect: eachMember(({ name, key }, { view }) => {
      if (view === undefined || key === undefined) return undefined;
      const summary = `${name} could not check its WAL after a crash, so damage may have gone unnoticed`;
      return key.kornak?.walUnchecked === true ? [{ summary }] : [];
    }),
  },
  wraparound_imminent: {
    title: 'wraparound imminent',
    severity: 'critical',
    about: 'cluster',
    hint: 'remove what holds vacuum back, and run VACUUM in that database now; PostgreSQL will soon refuse writes',
    isNeverHeld: true,
    detect: wholeCluster((snapshot) => nearWraparound(IMMINENT_AGE, IMMINENT_MEMBERS_PERCENT, snapshot)),
  },
  wraparound: {
    title: 'wraparound approaching',
    severity: 'warning',
    about: 'cluster',
    hint: 'remove what holds vacuum back, then run VACUUM in that database',
    isNeverHeld: true,
    detect: wholeCluster((snapshot) => nearWraparound(snapshot.limits.wraparoundAge, MEMBERS_PERCENT, snapshot)),
  },
  collation_mismatch: {
    title: 'collation library differs',
    severity: 'warning',
    about: 'member',
    hint: 'install the same C library and ICU versions on all members; if they have changed, rebuild the indexes on text',
    detect: eachServer(collationMismatch),
  },
  outdated_binary: {
    title: 'update awaits a restart',
    severity: 'info',
    about: 'member',
    heldBySetupMs: 3_600_000,
    hint: 'run "kornakctl doctor" for the command that loads the update',
    detect: eachServer(({ member, outdated_programs: programs }, _, snapshot) =>
      programs?.map(({ program, path }) => ({
        topic: `outdated ${program} ${member}`,
        summary: `${PROGRAM_NAMES[program]} on ${member} still runs an earlier version of ${path}`,
        evidence: ['the file was replaced after the program started'],
        ...updateFix(program, member, snapshot),
      })),
    ),
  },
} satisfies Conditions;

/** The ages are replicated, but only the primary knows what holds vacuum back. */
function nearWraparound(ageMax: number, membersPercentMax: number, { members, cluster }: Snapshot): Symptoms {
  const workload = members.find(({ facts }) => facts?.postgres?.is_in_recovery === false)?.facts?.workload;
  if (workload === undefined) return undefined;
  const { oldest_xid: xid, oldest_multixact: multixact, multixact_members_percent: percent } = workload;
  const space: Usage = {
    database: multixact.database,
    text: `multixacts have used ${percent}% of their member space, and database ${multixact.database} has the oldest`,
    evidence: 'when pg_multixact/members is full, statements that share a row lock fail',
  };
  return [
    ...(xid.age > ageMax ? [usageSymptom(ageUsage('transaction', xid), xidCause(workload), cluster)] : []),
    ...(multixact.age > ageMax
      ? [usageSymptom(ageUsage('multixact', multixact), multixactCause(workload), cluster)]
      : []),
    ...(percent > membersPercentMax ? [usageSymptom(space, multixactCause(workload), cluster)] : []),
  ];
}

interface Usage {
  readonly database: string;
  readonly text: string;
  readonly evidence: string;
}

interface Cause {
  readonly text: string;
  readonly fix: string;
}

const RELEASE: Readonly<Record<VacuumHolder['kind'], string>> = {
  session: 'End that session.',
  standby: 'End the oldest transaction on that standby.',
  'prepared transaction': 'Finish that transaction with COMMIT PREPARED or ROLLBACK PREPARED.',
  'replication slot':
    "If it is a replica's slot, end the oldest transaction there. Otherwise start its consumer, or drop it.",
};

const CHECK_AUTOVACUUM = 'Look for autovacuum errors in the log.';

function xidCause({ oldest_xid: xid, vacuum_holder: holder }: WorkloadFacts): Cause {
  if (holder === null || holder.age < HOLDER_SHARE * xid.age)
    return { text: 'no transaction or slot holds vacuum back', fix: CHECK_AUTOVACUUM };
  return {
    text: `${holder.kind} ${holder.name} holds vacuum back by ${holder.age} transactions`,
    fix: RELEASE[holder.kind],
  };
}

/** Only open transactions keep multixacts, and PostgreSQL does not show which ones do. */
function multixactCause({ oldest_transaction: session, oldest_prepared: prepared }: WorkloadFacts): Cause {
  const seconds = Math.max(session?.transaction_seconds ?? 0, prepared?.seconds ?? 0);
  if (seconds < HOLDER_SECONDS) return { text: 'no application has an old transaction', fix: CHECK_AUTOVACUUM };
  const [kind, name] =
    prepared?.seconds === seconds
      ? (['prepared transaction', prepared.gid] as const)
      : (['session', session?.pid] as const);
  return { text: `${kind} ${name} may have held vacuum back for ${durationText(1000 * seconds)}`, fix: RELEASE[kind] };
}

function ageUsage(kind: string, { database, age }: DatabaseAge): Usage {
  return {
    database,
    text: `database ${database} has used ${Math.floor((100 * age) / WRAPAROUND_AGE)}% of its ${kind} IDs`,
    evidence: `its oldest ${kind} ID has the age ${age}, and PostgreSQL refuses writes just before ${WRAPAROUND_AGE}`,
  };
}

function usageSymptom({ database, text, evidence }: Usage, cause: Cause, cluster: string): Symptom {
  return {
    topic: text,
    summary: `${text}; ${cause.text}`,
    evidence: [evidence],
    fix: `${cause.fix} Then run VACUUM in database ${database} as a superuser.`,
    commands: [ctl('sessions', cluster), ctl('stats', 'slots', cluster)],
  };
}

function collationMismatch({ member, collations }: MemberFacts, _: Thresholds, { view }: Snapshot): Symptoms {
  if (collations === undefined) return undefined;
  // The agent protects such a member, and the conditions of its fitness say so.
  if (needsReindex(view?.members.find(({ name }) => name === member)?.data)) return [];
  return collations.mismatches.slice(0, 1).map(({ database, recorded, actual }) => ({
    summary: `${member} sorts text with collation version ${actual}, but the indexes of database ${database} were built with ${recorded}`,
    evidence: collations.mismatches.map((it) => `${it.database}: recorded ${it.recorded}, installed ${it.actual}`),
    fix: `Queries on ${member} may miss rows. Install the same C library and ICU versions on all members. If they have changed, rebuild the indexes on text and record the new version.`,
    commands: [ctl('alerts', 'runbook', 'collation_mismatch')],
  }));
}

const PROGRAM_NAMES = {
  postgres: 'PostgreSQL',
  agent: 'the agent',
  etcd: 'etcd',
  haproxy: 'HAProxy',
  pgbouncer: 'PgBouncer',
} as const;

function updateFix(program: OutdatedProgram['program'], member: string, snapshot: Snapshot): Fix {
  const { cluster, members } = snapshot;
  if (snapshot.isFromSetup === true && (program !== 'etcd' || snapshot.hasSetupEtcd === true))
    return {
      fix: 'Finish the update at a quiet time, one host after another. Run the command where you keep the cluster file.',
      commands: [ctl('setup', 'update', 'cluster.yml', ...(members.length > 1 ? [] : ['--allow-downtime']))],
      ...whileMixed(snapshot),
    };
  const unit = members.find(({ name }) => name === member)?.inspection?.agent_unit ?? 'kornak';
  return {
    postgres: {
      fix: 'Restart PostgreSQL at a quiet time, once every member has the update.',
      commands: [ctl('restart', cluster, ...(members.length > 1 ? ['--rolling'] : []))],
    },
    agent: {
      fix: `Replace the agent on ${member}. PostgreSQL keeps running.`,
      commands: [replaceAgent(unit)],
    },
    etcd: {
      fix: `Restart etcd on ${member} while all other etcd members are healthy.`,
      commands: [restartEtcd(snapshot)],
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
