// Change feeds: the logical slots of subscribers and other consumers. The leader has recorded all that these conditions need.
import type { ClusterView } from '../../../core/model/cluster.ts';
import { gapText, isCertain, named, type SlotRecord } from '../../../core/model/slot-record.ts';
import { type SlotRisk, slotsAtRisk } from '../../../core/model/slot-risks.ts';
import { REPLICATION_ERRORS } from '../../../errors/replication.ts';
import { type Condition, type Conditions, type Symptoms, wholeCluster } from '../condition.ts';
import { ctl, sentence } from '../fixes.ts';
import type { Snapshot } from '../snapshot.ts';

export const QUIET_FEED_FIX =
  'A connected consumer whose tables are quiet needs a heartbeat: in Debezium, set heartbeat.interval.ms and heartbeat.action.query.';

export const FEED_CONDITIONS = {
  slot_gap: {
    title: 'logical slot lost',
    severity: 'critical',
    about: 'cluster',
    hint: 'stop the consumer, run "kornakctl accept-gap", and resynchronize the consumer',
    isNeverHeld: true,
    detect: gaps(true),
  },
  slot_gap_possible: {
    title: 'change feed may have a gap',
    severity: 'warning',
    about: 'cluster',
    hint: 'compare the data of the consumer with the primary, then run "kornakctl accept-gap"',
    detect: gaps(false),
  },
  slot_consumer_away: {
    title: 'logical slot without a consumer',
    severity: 'warning',
    about: 'cluster',
    hint: 'start the consumer, or drop its slot on the primary',
    detect: wholeCluster(idleSlots),
  },
  slot_not_carried: {
    title: 'logical slot not carried',
    severity: 'info',
    about: 'cluster',
    quiet: 'advice',
    hint: 'turn on kornak.carry_logical_slots',
    detect: risks(['uncarried']),
  },
  slot_not_ready: {
    title: 'logical slot not ready for a failover',
    severity: 'info',
    about: 'cluster',
    quiet: 'advice',
    hint: 'keep its consumer running until the copies are ready',
    detect: risks(['missing', 'unproven']),
  },
} satisfies Conditions;

function gaps(areCertain: boolean): Condition['detect'] {
  const error = areCertain ? REPLICATION_ERRORS.slotGap : REPLICATION_ERRORS.slotGapPossible;
  return wholeCluster(({ view, cluster }) => {
    if (view === undefined) return undefined;
    const open = view.slots?.value?.gaps.filter((gap) => !gap.isAccepted && isCertain(gap) === areCertain) ?? [];
    return open.map((gap) => ({
      ...(areCertain && { topic: `slot ${view.leader?.name} ${gap.name}` }),
      summary: error({ slot: gap.name, reason: gapText(gap) }).message,
      evidence: [`the leader found this at ${gap.at}`],
      commands: [ctl('accept-gap', cluster, '--slot', gap.name)],
    }));
  });
}

/** A standby cluster keeps the record from its time as the primary cluster. */
function currentRecord(view: ClusterView | undefined): SlotRecord | undefined {
  return view?.config.value?.standbyCluster === undefined ? view?.slots?.value : undefined;
}

export function isSlotStalled({ view }: Snapshot, name: string): boolean {
  return named(currentRecord(view)?.slots ?? [], name)?.stalledAt !== undefined;
}

function idleSlots({ view, cluster }: Snapshot): Symptoms {
  if (view === undefined) return undefined;
  const record = currentRecord(view);
  const idle = record?.slots.filter(({ idleAt }) => idleAt !== undefined) ?? [];
  return idle.map(({ name, database }) => ({
    topic: `slot ${record?.leader} ${name}`,
    summary: `logical slot ${name} in database ${database} is inactive, and its consumer has stopped confirming changes`,
    evidence: ['the slot retains WAL and catalog rows on the primary, and so do its copies on the replicas'],
    fix: `Start the consumer, or drop its slot on the primary. If it runs on a schedule, raise kornak.slot_away_delay. ${QUIET_FEED_FIX}`,
    commands: [ctl('stats', 'slots', cluster)],
  }));
}

function risks(kinds: readonly SlotRisk['kind'][]): Condition['detect'] {
  return wholeCluster(({ view }) => {
    const found = view && slotsAtRisk(view).filter(({ kind }) => kinds.includes(kind));
    return found?.map(({ message, hint }) => ({ summary: message, fix: sentence(hint) }));
  });
}
