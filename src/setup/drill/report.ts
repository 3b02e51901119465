// The result of a drill, as a table and as JSON.
import { prettyTable } from '../../ctl/output/pretty-table.ts';
import type { Problem } from '../../errors/problem.ts';
import type { AlertStatus } from '../../features/alerts/status.ts';
import { FAULTS } from './faults.ts';
import { SLOW_MS } from './measure.ts';
import type { Row } from './trial.ts';

type Alert = Pick<AlertStatus, 'alert' | 'member' | 'started_at'>;

export interface DrillResult {
  readonly cluster: string;
  readonly operation: string | undefined;
  readonly rows: readonly Row[];
  /** Undefined if they could not be read. */
  readonly alerts: readonly Alert[] | undefined;
  readonly problem: Problem | undefined;
}

const COLUMNS = [
  { title: 'Fault' },
  { title: 'Host' },
  ...['Outage', 'Lost commits', 'Protected after'].map((title) => ({ title, isRight: true })),
  { title: 'Alerts' },
];

/** An alert fires some time after its problem began, which may be during the next fault. */
function alertsOf({ rows, alerts }: DrillResult, row: Row): readonly Alert[] | undefined {
  return alerts?.filter(({ started_at: at }) => rows.findLast(({ wallMs }) => wallMs <= Date.parse(at)) === row);
}

function seconds(ms: number): string {
  return `${(ms / 1000).toFixed(2)} s`;
}

export function rowSummary({ fault, host, outageMs, lost }: Row): string {
  return `${fault} on ${host}: outage of ${seconds(outageMs)}, lost commits: ${lost ?? 'unknown'}`;
}

export function resultLines(result: DrillResult): readonly string[] {
  const { cluster, rows } = result;
  if (rows.length === 0) return [];
  const cells = rows.map((row) => [
    row.fault,
    row.hadVirtualIp && FAULTS[row.fault].isNetwork ? `${row.host} (virtual IP)` : row.host,
    seconds(row.outageMs),
    String(row.lost ?? 'unknown'),
    row.protectedMs === undefined ? 'never' : seconds(row.protectedMs),
    [...new Set(alertsOf(result, row)?.map(({ alert }) => alert) ?? ['unknown'])].join(', '),
  ]);
  const slow = rows.filter(({ outageMs }) => outageMs >= SLOW_MS);
  return ['', prettyTable(COLUMNS, cells, ` Fire drill: ${cluster} `), ...slow.flatMap(timelineLines)];
}

function timelineLines({ fault, host, timeline }: Row): readonly string[] {
  const lines = timeline.map(({ afterMs, text }, at) => {
    const step = `+${seconds(afterMs - (timeline[at - 1]?.afterMs ?? 0))}`;
    return `${seconds(afterMs).padStart(9)}  ${step.padStart(9)}  ${text}`;
  });
  return ['', `Where the time went in ${fault} on ${host}, from the fault on:`, ...lines];
}

export function resultDocument(result: DrillResult): object {
  const { cluster, operation, rows, problem } = result;
  return {
    ok: problem === undefined,
    ...(problem && { error: problem.message, code: problem.code, hint: problem.hint }),
    cluster,
    operation: operation ?? null,
    faults: rows.map((row) => ({
      fault: row.fault,
      host: row.host,
      had_virtual_ip: row.hadVirtualIp,
      at: new Date(row.wallMs).toISOString(),
      outage_ms: Math.round(row.outageMs),
      commits: row.commits,
      lost_commits: row.lost ?? null,
      protected_after_ms: row.protectedMs === undefined ? null : Math.round(row.protectedMs),
      primary_after: row.primaryAfter ?? null,
      alerts: alertsOf(result, row)?.map(({ alert, member }) => ({ alert, member })) ?? null,
      timeline: row.timeline.map(({ afterMs, text }) => ({ after_ms: Math.round(afterMs), text })),
    })),
  };
}
