// The conditions in which one client keeps PostgreSQL from cleaning up. sessions.ts has the primary's own transactions.
import { slotNameOf } from '../../../core/basics/slot-name.ts';
import { durationText, sizeText } from '../../../core/model/units.ts';
import { type Conditions, eachServer, type Fix, type Symptom, type Symptoms } from '../condition.ts';
import type { HolderFacts } from '../facts/holders.ts';
import type { MemberFacts } from '../facts/member-facts.ts';
import type { VacuumHolder } from '../facts/workload.ts';
import { ctl, sqlFix } from '../fixes.ts';
import type { Snapshot } from '../snapshot.ts';
import type { Thresholds } from '../thresholds.ts';
import { topologyOf } from '../topology.ts';
import { ownerOf } from './sessions.ts';

/** A slot that stands still in a quiet cluster keeps few rows. */
const STALLED_AGE = 10_000;
/** At this age, any holder is reported, even a dump. It is a quarter of the default autovacuum_freeze_max_age. */
const HARMFUL_AGE = 50_000_000;
/** Listeners that read keep the queue nearly empty. */
const NOTIFY_BYTES = 64 * 2 ** 20;
const TABLES_GROW = 'vacuum cannot remove the rows that were deleted or updated since, so tables grow on every member';

export const HOLDER_CONDITIONS = {
  vacuum_held_back: {
    title: 'vacuum held back',
    severity: 'warning',
    about: 'member',
    hint: 'run "kornakctl doctor" for the command that ends that transaction or removes that slot',
    detect: eachServer((own, limits, snapshot) => {
      if (own.holders === undefined) return undefined;
      return own.postgres?.is_in_recovery === true
        ? replicaHolder(own.member, own.holders, limits, snapshot)
        : primaryHolders(own, limits, snapshot);
    }),
  },
  notify_queue: {
    title: 'listener not reading',
    severity: 'warning',
    about: 'member',
    hint: 'end the session that listens but does not read; "kornakctl doctor" prints the command',
    detect: eachServer(unreadNotifications),
  },
} satisfies Conditions;

function endSession(member: string, pid: number | string, { cluster }: Snapshot): Fix {
  return {
    fix: 'Check what the session does, and end it if it is not needed.',
    commands: [
      ctl('sessions', cluster, '--member', member, '--all'),
      ctl('sessions', 'end', cluster, '--member', member, '--pid', String(pid)),
    ],
  };
}

function replicaHolder(member: string, holders: HolderFacts, limits: Thresholds, snapshot: Snapshot): Symptoms {
  const { oldest_snapshot: oldest, idle_snapshot: idle } = holders;
  const openMs = 1000 * (oldest?.transaction_seconds ?? 0);
  const idleMs = 1000 * (idle?.state_seconds ?? 0);
  const isLong = openMs > limits.longTransactionMs;
  const session = isLong ? oldest : idle;
  if (session === null || !(isLong || idleMs > limits.idleTransactionMs)) return [];
  const state = isLong ? `open for ${durationText(openMs)}` : `idle for ${durationText(idleMs)}`;
  return [
    {
      summary: `session ${session.pid} on replica ${member} holds back vacuum on the primary: its transaction has been ${state} (${ownerOf(session)})`,
      evidence: ['hot_standby_feedback is on, so the primary keeps the rows that this transaction can see'],
      ...endSession(member, session.pid, snapshot),
    },
  ];
}

/** A member's slot counts only at a harmful age, because that member can name the session, and knows whether it is a dump. */
function primaryHolders({ member, holders, workload }: MemberFacts, limits: Thresholds, snapshot: Snapshot): Symptoms {
  if (snapshot.view === undefined) return undefined;
  const members = [...snapshot.members.map(({ name }) => name), ...topologyOf(snapshot).missing];
  const replicaOf = ({ kind, name }: VacuumHolder): string | undefined =>
    members.find((each) =>
      kind === 'standby' ? each === name : kind === 'replication slot' && slotNameOf(each) === name,
    );
  const stalled = (holders?.horizons ?? []).filter(
    (each) =>
      replicaOf(each) === undefined &&
      each.age >= STALLED_AGE &&
      1000 * each.unchanged_seconds > limits.longTransactionMs,
  );
  const oldest = workload?.vacuum_holder;
  const isHarmful = oldest && oldest.age >= HARMFUL_AGE && stalled.every(({ age }) => age < oldest.age);
  return [...(isHarmful ? [oldest] : []), ...stalled].map((holder) => {
    const replica = replicaOf(holder);
    return {
      summary: `${holder.kind} ${holder.name} holds back vacuum on ${member} by ${holder.age} transactions`,
      evidence: [
        TABLES_GROW,
        ...(holder.kind === 'replication slot' ? ['a logical slot keeps only rows of the catalogs'] : []),
      ],
      ...(replica === undefined ? release(holder, member, snapshot) : releaseOnReplica(replica, snapshot)),
    };
  });
}

function releaseOnReplica(replica: string, { cluster }: Snapshot): Omit<Symptom, 'summary'> {
  return {
    causes: [`vacuum_held_back/${replica}`, `member_down/${replica}`],
    fix: `End the oldest transaction on ${replica}. If it has none, look for a logical slot there.`,
    commands: [ctl('sessions', cluster, '--member', replica), ctl('stats', 'slots', cluster, '--member', replica)],
  };
}

function release({ kind, name }: VacuumHolder, member: string, snapshot: Snapshot): Omit<Symptom, 'summary'> {
  if (kind === 'session')
    return {
      causes: [`long_transaction/${member}`, `idle_transaction/${member}`],
      ...endSession(member, name, snapshot),
    };
  if (kind === 'prepared transaction')
    return { causes: [`prepared_transaction/${member}`], fix: 'Finish it with COMMIT PREPARED or ROLLBACK PREPARED.' };
  if (kind === 'standby')
    return {
      fix: 'End the oldest transaction on that standby, or turn off its hot_standby_feedback.',
      commands: [ctl('stats', 'replication', snapshot.cluster)],
    };
  const fix =
    'Let its consumer catch up, or end the oldest transaction on its standby. If the slot is no longer needed, remove it; the consumer cannot continue after that.';
  return {
    causes: [`long_transaction/${member}`, `slot_retention/${member}`],
    ...sqlFix(snapshot, member, { fix, sql: `select pg_drop_replication_slot('${name}')` }),
  };
}

function unreadNotifications({ member, holders }: MemberFacts, _: Thresholds, snapshot: Snapshot): Symptoms {
  if (holders === undefined) return undefined;
  const { bytes, max_bytes: maxBytes, stuck_listener: session } = holders.notify_queue;
  if (bytes < Math.min(NOTIFY_BYTES, maxBytes / 2)) return [];
  const summary = `${sizeText(bytes)} of notifications on ${member} are unread`;
  const evidence = [`at ${sizeText(maxBytes)}, every transaction that runs NOTIFY fails`];
  if (session === null) {
    const fix =
      'A session that has run LISTEN reads nothing while it is in a transaction. Finish or end that transaction.';
    return [{ summary, evidence, fix, commands: [ctl('sessions', snapshot.cluster, '--member', member)] }];
  }
  const cause = `the client of session ${session.pid} is not reading (${ownerOf(session)})`;
  return [{ summary: `${summary}: ${cause}`, evidence, ...endSession(member, session.pid, snapshot) }];
}
