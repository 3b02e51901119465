// The conditions that applications cause and feel: used-up connections, lock queues, and transactions that stay open.
import { durationText } from '../../../core/model/units.ts';
import { type Condition, type Conditions, eachServer, type Symptom } from '../condition.ts';
import type { MemberFacts } from '../facts/member-facts.ts';
import type { ConnectionFacts, LockQueue, SessionFacts, WorkloadFacts } from '../facts/workload.ts';
import { END_SESSION, sessionCommands } from '../fixes.ts';
import type { Thresholds } from '../thresholds.ts';

export const SESSION_CONDITIONS = {
  connections_exhausted: {
    title: 'no free connections',
    severity: 'critical',
    about: 'member',
    hint: 'run "kornakctl sessions", and end the sessions that block the others or are not needed',
    hurtsClients: true,
    detect: ofSessions((own) => connectionsAbove(100, own)),
  },
  connections_high: {
    title: 'few free connections',
    severity: 'warning',
    about: 'member',
    hint: 'run "kornakctl sessions" to see who uses them',
    detect: ofSessions((own, { connectionsUsedPercent: percent }) =>
      connectionsAbove(percent, own)?.concat(limitAbove(percent, own)),
    ),
  },
  lock_queue: {
    title: 'sessions queuing for a lock',
    severity: 'warning',
    about: 'member',
    hint: 'run "kornakctl sessions", and end the session at the top of the tree',
    hurtsClients: true,
    detect: ofSessions(({ member, workload }, limits) => workload && lockQueue(member, workload, limits)),
  },
  lock_table_filling: {
    title: 'lock table nearly full',
    severity: 'warning',
    about: 'member',
    hint: 'if the session has leaked its locks, end it with "kornakctl sessions end"; for a dump, raise max_locks_per_transaction',
    detect: ofSessions(({ member, workload }) => workload && lockTable(member, workload)),
  },
  idle_transaction: {
    title: 'idle transaction',
    severity: 'warning',
    about: 'member',
    hint: 'run "kornakctl sessions", and end the session if its client has abandoned it',
    detect: onPrimary((member, { longest_idle_transaction: session }, limits) => {
      const idleMs = 1000 * (session?.state_seconds ?? 0);
      if (session === null || idleMs <= limits.idleTransactionMs) return [];
      const summary = `session ${session.pid} on ${member} has been idle in a transaction for ${durationText(idleMs)} (${ownerOf(session)})`;
      const fix = `${END_SESSION} Set idle_in_transaction_session_timeout to prevent this.`;
      return [{ summary, evidence: [KEEPS_LOCKS], fix, culprit: session }];
    }),
  },
  long_transaction: {
    title: 'long transaction',
    severity: 'warning',
    about: 'member',
    hint: 'run "kornakctl sessions" to see what it does',
    detect: onPrimary((member, { oldest_transaction: session }, limits) => {
      const openMs = 1000 * (session?.transaction_seconds ?? 0);
      if (session === null || openMs <= limits.longTransactionMs) return [];
      const summary = `session ${session.pid} on ${member} has had a transaction open for ${durationText(openMs)} (${ownerOf(session)})`;
      const fix = `${END_SESSION} If such transactions are normal, raise kornak.alerts.long_transaction.`;
      return [{ summary, evidence: [KEEPS_LOCKS], fix, culprit: session }];
    }),
  },
  prepared_transaction: {
    title: 'forgotten prepared transaction',
    severity: 'warning',
    about: 'member',
    hint: 'find its outcome in the transaction manager, then run COMMIT PREPARED or ROLLBACK PREPARED',
    detect: onPrimary((_, { oldest_prepared: prepared }, limits) => {
      if (prepared === null || 1000 * prepared.seconds <= limits.idleTransactionMs) return [];
      const { gid, database, owner, seconds, total } = prepared;
      const summary = `transaction "${gid}" in database ${database} was prepared ${durationText(1000 * seconds)} ago and has not been finished`;
      const evidence = [KEEPS_LOCKS, `its owner is ${owner ?? 'unknown'}; prepared transactions in all: ${total}`];
      return [{ summary, evidence, fix: FINISH_PREPARED }];
    }),
  },
} satisfies Conditions;

const LOCK_TABLE_PERCENT = 80;
const KEEPS_LOCKS = 'it keeps its locks, and may keep vacuum from removing dead rows';
const FINISH_PREPARED =
  'Find the outcome of the prepared transaction in its transaction manager. Then run COMMIT PREPARED or ROLLBACK PREPARED in its database.';

/** Replicas are the place for long reports. One that blocks replay shows as lag. */
function onPrimary(
  detect: (member: string, workload: WorkloadFacts, limits: Thresholds) => readonly SessionSymptom[],
): Condition['detect'] {
  return ofSessions(({ member, postgres, workload }, limits) => {
    if (postgres === null) return undefined;
    return postgres.is_in_recovery ? [] : workload && detect(member, workload, limits);
  });
}

/** A symptom, with the session to end. */
type SessionSymptom = Symptom & { readonly culprit?: SessionFacts | undefined };

function ofSessions(
  find: (own: MemberFacts, limits: Thresholds) => readonly SessionSymptom[] | undefined,
): Condition['detect'] {
  return eachServer((own, limits, { cluster }) =>
    find(own, limits)?.map(({ culprit, ...symptom }) => ({
      ...symptom,
      commands: sessionCommands(cluster, own.member, culprit?.pid),
    })),
  );
}

export function ownerOf({ user, database, application }: SessionFacts): string {
  return Object.entries({ user, database, application })
    .flatMap(([what, name]) => (name === null ? [] : [`${what} ${name}`]))
    .join(', ');
}

function connectionsAbove(percent: number, own: MemberFacts): readonly SessionSymptom[] | undefined {
  const { member, workload } = own;
  const topic = `connections ${member}`;
  const fix =
    'End the sessions that block the others or are not needed. If the load is normal, use smaller pools or PgBouncer, or raise max_connections.';
  if (workload === undefined) {
    const summary = `${member} has no free connection, even for a superuser`;
    const evidence = [own.postgres_error ?? 'the login was refused'];
    return own.is_full === true ? [{ summary, evidence, fix, topic }] : undefined;
  }
  const { used, limit, top_user: user } = workload.connections;
  if (100 * used < percent * limit) return [];
  const usage =
    used >= limit ? `refuses new clients: all ${limit} connections are used` : `uses ${used} of ${limit} connections`;
  const summary = `${member} ${usage} (${statesOf(workload.connections)})`;
  const evidence = [`max_connections leaves ${limit} for ordinary users`, `user ${user ?? 'unknown'} has the most`];
  const symptom = { summary, evidence, fix, topic };
  return [
    used >= limit && percent < 100 ? { ...symptom, summary: `${member} uses all ${limit} connections` } : symptom,
  ];
}

/** Never critical, because such a limit may be there to restrain its clients. */
function limitAbove(percent: number, { member, workload }: MemberFacts): readonly SessionSymptom[] {
  const fullest = workload?.fullest_limit;
  if (!fullest || 100 * fullest.used < percent * fullest.limit) return [];
  const { kind, name, used, limit } = fullest;
  const summary = `${kind} ${name} uses ${used} of its ${limit} connections on ${member}`;
  const fix = `End the sessions that are not needed, or raise the limit with ALTER ${kind.toUpperCase()}.`;
  return [{ summary, evidence: [`its CONNECTION LIMIT is ${limit}`], fix }];
}

function statesOf({ waiting_for_lock: waiting, idle_in_transaction: open, idle }: ConnectionFacts): string {
  return `${waiting} waiting for a lock, ${open} idle in a transaction, ${idle} idle`;
}

/**
 * The age of the blocker's transaction counts, because waiters with a timeout come and go. A queue for a busy row moves, and so has
 * a young blocker. WAL replay has no transaction.
 */
function heldSeconds(queue: LockQueue, { oldest_prepared: prepared }: WorkloadFacts): number {
  const { blocker, wait_seconds: waited, seen_seconds: seen } = queue;
  if (blocker?.state === 'startup') return Math.max(waited, seen);
  return (queue.is_blocker_prepared ? prepared?.seconds : blocker?.transaction_seconds) ?? waited;
}

function lockQueue(member: string, workload: WorkloadFacts, limits: Thresholds): readonly SessionSymptom[] {
  const stuck = workload.lock_queues.filter((each) => 1000 * heldSeconds(each, workload) >= limits.lockQueueAgeMs);
  const queue = stuck[0];
  const count = stuck.reduce((sum, { waiting }) => sum + waiting, 0);
  if (queue === undefined || count < limits.lockQueueSessions) return [];
  const { who, fix, culprit } = blockerOf(queue);
  const waiters = count === 1 ? `1 session on ${member} waits` : `${count} sessions on ${member} wait`;
  const share = count === queue.waiting ? '' : `${queue.waiting} of them `;
  const evidence = [`a typical waiting statement began ${durationText(1000 * queue.wait_seconds)} ago`];
  return [{ summary: `${waiters} for a lock, ${share}behind ${who}`, evidence, fix, culprit }];
}

function blockerOf(queue: LockQueue): { readonly who: string; readonly fix: string; readonly culprit?: SessionFacts } {
  const { blocker } = queue;
  if (queue.is_blocker_prepared) return { who: 'a prepared transaction', fix: FINISH_PREPARED };
  if (blocker === null) return { who: 'an unknown session', fix: 'Find the session at the top of the tree.' };
  if (blocker.state === 'startup')
    return {
      who: 'WAL replay',
      fix: 'A transaction on the primary has taken an exclusive lock. Finish or end it there.',
    };
  const age = durationText(1000 * (blocker.transaction_seconds ?? 0));
  const who = `session ${blocker.pid} (${blocker.state}, transaction open for ${age}, ${ownerOf(blocker)})`;
  return { who, fix: END_SESSION, culprit: blocker };
}

function lockTable(member: string, { lock_table: table }: WorkloadFacts): readonly SessionSymptom[] {
  if (!table || 100 * table.used < LOCK_TABLE_PERCENT * table.limit) return [];
  const { used, limit, holder, held, held_advisory: advisory } = table;
  const culprit = holder === null || holder.state === 'startup' ? undefined : holder;
  const other = holder === null ? 'a prepared transaction' : 'WAL replay, for a transaction on the primary,';
  const who = culprit === undefined ? other : `session ${culprit.pid} (${ownerOf(culprit)})`;
  const isLeak = 2 * advisory > held;
  const locks = isLeak ? `${advisory} advisory locks` : `${held} locks`;
  return [
    {
      summary: `the lock table of ${member} has ${used} entries, and is sized for ${limit}; ${who} holds ${locks}`,
      evidence: ['when it is full, logins and writes fail with "out of shared memory"'],
      fix: isLeak
        ? 'End the session, and make the application release its advisory locks, or use pg_advisory_xact_lock.'
        : 'If so many locks are normal, as for a dump or with many partitions, raise max_locks_per_transaction. Otherwise end the transaction.',
      culprit: isLeak ? culprit : undefined,
    },
  ];
}
