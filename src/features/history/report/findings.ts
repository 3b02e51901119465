// Names the likely causes of a period's load.
import { durationText } from '../../../core/model/units.ts';
import type { Change, Finding, LoadReport, PeriodQuery } from '../model.ts';
import { added, largestFirst, top, total } from '../series.ts';
import { AWAITS_STANDBY } from '../usage.ts';
import type { NamedLoad, Observed, RankedQuery } from './queries.ts';

interface Weighed {
  readonly finding: Finding;
  readonly addedMs: number;
}

/** A wait is a cause if it has doubled, and adds this much time and this share of the load. */
const WAIT = { factor: 2, ms: 10_000, share: 0.2 };
const FINDINGS_MAX = 3;
/** A smaller cause is left out beside the largest. */
const BESIDE_LARGEST = 0.2;
const BUSIEST_SESSIONS_MIN = 0.05;

export const NO_LEADER: Finding = {
  kind: 'gap',
  summary: "The leader's history is missing for most of this period.",
  query: null,
  hint: 'The cluster had no leader, or that member is down or has lost its history. The figures are incomplete.',
};

export function findingsOf(
  loads: readonly NamedLoad[],
  observed: Observed,
  queries: readonly RankedQuery[],
  blockers: LoadReport['blockers'],
): readonly Finding[] {
  const causes = waitCauses(loads, observed, blockers);
  const explained = causes.length > 0 ? ['Lock', 'SyncRep'] : [];
  for (const { row, addedMs } of queries)
    if (row.change !== null && !isVictim(row, explained))
      causes.push({ finding: { kind: row.change, query: row.query, ...CHANGES[row.change](row) }, addedMs });
  return largest(causes) ?? busiest(queries[0]?.row, observed);
}

function waitCauses(loads: readonly NamedLoad[], observed: Observed, blockers: LoadReport['blockers']): Weighed[] {
  const [lockMs, standbyMs] = [addedWait('Lock', loads, observed), addedWait('SyncRep', loads, observed)];
  const [blocker] = blockers;
  // A commit keeps its locks while it waits for a standby, so the standby also explains the queue behind it.
  const isQueueBehindStandby = blocker?.state === AWAITS_STANDBY;
  const causes: Weighed[] = [];
  const commitMs = standbyMs + (isQueueBehindStandby ? lockMs : 0);
  if (commitMs > 0) causes.push({ finding: standbyFinding(loads), addedMs: commitMs });
  if (lockMs > 0 && blocker !== undefined && !isQueueBehindStandby)
    causes.push({ finding: lockFinding(blocker), addedMs: lockMs });
  return causes;
}

function isVictim({ change, wait, calls_per_s_before: before }: PeriodQuery, explained: readonly string[]): boolean {
  return (change !== 'more_calls' || before === null) && explained.includes(wait ?? '');
}

function largest(causes: readonly Weighed[]): readonly Finding[] | undefined {
  const [first, ...others] = top(causes, ({ addedMs }) => addedMs, FINDINGS_MAX);
  return (
    first && [first, ...others.filter((it) => it.addedMs >= BESIDE_LARGEST * first.addedMs)].map((it) => it.finding)
  );
}

/** 0 unless it is a cause. */
function addedWait(wait: string, loads: readonly NamedLoad[], { ms, beforeMs }: Observed): number {
  const [now, before] = [added(loads.map((it) => it.usage.waits)), added(loads.map((it) => it.before.waits))];
  const [waitedMs, expectedMs] = [now[wait] ?? 0, beforeMs === 0 ? 0 : ((before[wait] ?? 0) * ms) / beforeMs];
  // A wait that dominates a busy server is named even if the period before had it too.
  if (waitedMs >= Math.max(WAIT.ms, 2 * ms, total(now) / 2)) return Math.max(1, waitedMs - expectedMs);
  // Every commit waits a little for its standby, so that needs a comparison.
  if (wait === 'SyncRep' && beforeMs === 0) return 0;
  const addedMs = waitedMs - expectedMs;
  return waitedMs >= WAIT.factor * expectedMs && addedMs >= Math.max(WAIT.ms, WAIT.share * total(now)) ? addedMs : 0;
}

function standbyFinding(loads: readonly NamedLoad[]): Finding {
  const [name] = largestFirst(added(loads.map(({ usage }) => usage.standbys)));
  const waited = durationText(added(loads.map(({ usage }) => usage.waits))['SyncRep'] ?? 0);
  return {
    kind: 'standby',
    summary: `Commits waited for ${name === undefined ? 'a synchronous standby' : `the standby ${name}`}, ${waited} in all.`,
    query: null,
    hint:
      name === undefined
        ? 'None was connected. Run "kornakctl events" to see why.'
        : `Check the disk latency and the CPU of ${name}. If both are normal, check the network to it.`,
  };
}

function lockFinding(blocker: LoadReport['blockers'][number]): Finding {
  const { application, user, pid, member, state, max_waiting: waiting, waiting_query: first } = blocker;
  const isIdle = state.startsWith('idle');
  return {
    kind: 'lock',
    summary: `A lock held by ${application || user} (pid ${pid} on ${member}) blocked ${waiting === 1 ? 'one session' : `up to ${waiting} sessions`}.`,
    query: blocker.query,
    hint: `${isIdle ? 'It kept the lock while it was idle after this statement. ' : ''}First in the queue: ${first}`,
  };
}

function share({ percent }: PeriodQuery): string {
  return `${Math.round(percent)}% of the query time`;
}

const CHANGES: Readonly<Record<Change, (row: PeriodQuery) => Pick<Finding, 'summary' | 'hint'>>> = {
  new: (row) => ({
    summary: `A new query on ${row.members[0]} took ${share(row)}.`,
    hint: 'It was not seen in the period before. Look for a report, a job or a deployment.',
  }),
  more_calls: (row) => ({
    summary:
      row.calls_per_s_before === null
        ? `A query on ${row.members[0]} ran more often, and took ${share(row)}.`
        : `A query on ${row.members[0]} ran more often: ${countText(row.calls_per_s)} calls a second, up from ${countText(row.calls_per_s_before)}.`,
    hint: 'Look in the application for a job, a loop, retries or a cache that has failed.',
  }),
  slower: (row) => ({
    summary: `A query on ${row.members[0]} became slower: ${row.mean_ms === null ? 'no call finished, though they took' : `${durationText(row.mean_ms)} a call, up from`} ${durationText(row.mean_ms_before ?? 0)} before.`,
    hint: `It took ${share(row)}. Check its plan with EXPLAIN: an index may be missing, or statistics out of date.`,
  }),
};

function busiest(row: PeriodQuery | undefined, { ms, beforeMs }: Observed): readonly Finding[] {
  if (row === undefined || row.total_ms < BUSIEST_SESSIONS_MIN * ms) return [];
  const hint =
    beforeMs === 0
      ? 'The period before has too little history. Choose a shorter one to see what changed.'
      : 'Over the whole period, no query added much load.';
  return [
    { kind: 'busiest', summary: `The busiest query took ${share(row)}, on ${row.members[0]}.`, query: row.query, hint },
  ];
}

/** Three significant digits, as in 12,300. Intl would first load its locale data, which slows the command noticeably. */
function countText(value: number): string {
  const text = String(Number(value.toPrecision(3)));
  return value < 1 ? text : text.replaceAll(/\B(?=(\d{3})+$)/g, ',');
}
