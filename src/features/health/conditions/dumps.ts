// Scheduled dumps.
import { type Conditions, type Symptoms, wholeCluster } from '../condition.ts';
import { ctl, sentence } from '../fixes.ts';
import { inspected, type Snapshot } from '../snapshot.ts';

/** The schedule tries again after one minute, and after five. */
const RETRIES_MS = 360_000;

export const DUMP_CONDITIONS = {
  dump_failed: {
    title: 'scheduled dump failed',
    severity: 'warning',
    about: 'cluster',
    hint: 'fix the reported error, and run "kornakctl dump create"',
    detect: wholeCluster(failedDump),
  },
} satisfies Conditions;

function failedDump(snapshot: Snapshot): Symptoms {
  const last = snapshot.lastDump ?? inspected(snapshot).find((member) => member.last_dump !== undefined)?.last_dump;
  if (last === undefined) return undefined;
  const { problem, last_success_at: successAt } = last;
  if (problem === null) return [];
  return [
    {
      summary: `the last dump failed: ${problem.message}`,
      evidence: [`the error is ${problem.code}`, `last complete dump: ${successAt ?? 'none'}`],
      fix: sentence(problem.hint),
      commands: [ctl('dump', 'create', snapshot.cluster)],
      graceMs: RETRIES_MS,
    },
  ];
}
