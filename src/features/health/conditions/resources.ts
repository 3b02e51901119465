// The conditions of a machine whose CPU or memory stays used up.
import { type Condition, type Conditions, eachServer, type Fix, type Symptom } from '../condition.ts';
import type { Trends } from '../facts/trends.ts';
import { ctl } from '../fixes.ts';

const MINUTES = 15;
const FIND_QUERIES =
  'Find the queries that cause the load, and index, cancel or move them. If the load is normal, add cores.';

export const RESOURCE_CONDITIONS = {
  cpu_exhausted: {
    title: 'CPU exhausted',
    severity: 'warning',
    about: 'member',
    hint: 'run "kornakctl stats load --since 15m" to see which queries use it',
    detect: cpuAbove(MINUTES),
  },
  cpu_busy: {
    title: 'CPU busy',
    severity: 'info',
    about: 'member',
    quiet: 'covered',
    coveredBy: ['cpu_exhausted'],
    hint: 'run "kornakctl stats load --since 15m" to see which queries use it',
    detect: cpuAbove(1),
  },
  memory_exhausted: {
    title: 'memory exhausted',
    severity: 'warning',
    about: 'member',
    hint: 'find the largest processes with "ps -eo pid,rss,args --sort -rss" on that machine, before the kernel kills one',
    detect: eachServer(({ member, trends }, limits, { cluster }) => {
      const percent = lastingUse(trends, 'memory_percent', MINUTES, limits.memoryUsedPercent);
      return percent?.map((used) => ({
        summary: `the machine of ${member} has used ${used}% of its memory for ${MINUTES} minutes`,
        evidence: [
          'the file cache does not count as used',
          'if the kernel kills a backend, all sessions are disconnected',
        ],
        fix: `Find the largest processes on ${member}. If they are sessions, end them, and lower work_mem or the size of the pools. If the load is normal, add memory.`,
        commands: ['ps -eo pid,rss,args --sort -rss | head', ctl('sessions', cluster, '--member', member, '--all')],
      }));
    }),
  },
} satisfies Conditions;

type Measure = keyof Trends['minutes'][number];

function recent(trends: Trends | undefined, measure: Measure, minutes: number): readonly number[] {
  return trends?.minutes.slice(-minutes).flatMap((minute) => minute[measure] ?? []) ?? [];
}

function mean(values: readonly number[]): number {
  return values.reduce((sum, value) => sum + value / values.length, 0);
}

/** The average use, if it is above the limit. Undefined while too few minutes are known, unless they are below it. */
function lastingUse(
  trends: Trends | undefined,
  measure: Measure,
  minutes: number,
  limit: number,
): readonly number[] | undefined {
  if (trends === undefined) return [];
  const values = recent(trends, measure, minutes);
  const percent = Math.round(mean(values));
  if (values.length > 0 && percent <= limit) return [];
  return values.length < minutes ? undefined : [percent];
}

/** A short peak counts only if queries cause it, because a backup or an update may briefly take every core. */
function cpuAbove(minutes: number): Condition['detect'] {
  return eachServer(({ member, trends }, limits, { cluster }) => {
    const sessions = mean(recent(trends, 'cpu_sessions', minutes));
    const cores = trends?.cores ?? 1;
    const isQueries = sessions >= cores / 2;
    if (minutes < MINUTES && !isQueries) return [];
    return lastingUse(trends, 'cpu_percent', minutes, limits.cpuUsedPercent)?.map((used): Symptom => ({
      topic: `cpu ${member}`,
      summary: `the machine of ${member} has used ${used}% of its CPU for ${minutes === 1 ? 'a minute' : `${minutes} minutes`}`,
      evidence: [
        `sessions that were running or waiting for a core: ${sessions.toFixed(1)} on average; cores: ${cores}`,
      ],
      ...(isQueries
        ? { fix: FIND_QUERIES, commands: [ctl('stats', 'load', cluster, '--since', '15m')] }
        : otherProgram(member)),
    }));
  });
}

function otherProgram(member: string): Fix {
  return {
    fix: `Queries do not explain it. Find the busiest program on ${member}. A high "st" in top means that the hypervisor withholds the CPU.`,
    commands: ['top -b -n 1 | head -n 20'],
  };
}
