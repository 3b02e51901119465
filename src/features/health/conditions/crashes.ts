// A crash ends every session, but is often over before any other condition notices.
import { durationText } from '../../../core/model/units.ts';
import type { OperationRecord } from '../../../core/operations/record.ts';
import { type Crash, crashText } from '../../../postgres/observe/health/crash-record.ts';
import { type Conditions, eachServer, listText } from '../condition.ts';
import { logsCommand } from '../fixes.ts';

const FREE_MEMORY =
  'If one statement took the memory, set or lower kornak.session_memory_limit. Otherwise lower work_mem or the number of sessions, or add memory.';

export const CRASH_CONDITIONS = {
  postgres_crashed: {
    title: 'PostgreSQL crashed',
    severity: 'warning',
    about: 'member',
    hint: 'run "kornakctl logs" to see what the process was doing',
    delay: 'none',
    isNeverHeld: true,
    detect: eachServer(
      ({ member, crashes, clock_ms: nowMs }, { failoverWindowMs: windowMs }, { cluster, operations = [] }) => {
        const recent =
          crashes
            ?.filter((crash) => Math.abs(nowMs - crash.at_ms) < windowMs && !isFromDrill(crash, operations))
            .toReversed() ?? [];
        const [last] = recent;
        if (last === undefined) return crashes && [];
        const count = recent.length === 1 ? '' : ` ${recent.length} times in ${durationText(windowMs)}`;
        return [
          {
            summary: `PostgreSQL on ${member} crashed${count}: ${listText(recent.map(crashText))}`,
            evidence: recent.map(datedText),
            event: `crash/${member}/${last.at_ms}/${last.pid}`,
            ...(recent.some((crash) => crash.is_out_of_memory) && { fix: FREE_MEMORY }),
            commands: [logsCommand(cluster, member)],
          },
        ];
      },
    ),
  },
} satisfies Conditions;

/** A fire drill kills a postmaster on purpose. Once it has passed, that is no problem. */
function isFromDrill(crash: Crash, operations: readonly OperationRecord[]): boolean {
  if (crash.process !== 'postmaster' || crash.is_out_of_memory === true) return false;
  return operations
    .filter(({ kind, state }) => kind === 'fire drill' && state === 'succeeded')
    .some(
      ({ started_at: start, ended_at: end = '' }) => Date.parse(start) <= crash.at_ms && crash.at_ms <= Date.parse(end),
    );
}

function datedText(crash: Crash): string {
  return `${new Date(crash.at_ms).toISOString()}: ${crashText(crash)}`;
}
