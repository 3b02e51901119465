// What `kornakctl import` prints.
import { sizeText } from '../../../core/model/units.ts';
import { shellCommand } from '../../../system/shell-quote.ts';
import type { Compared, ImportPlan, ImportResult, ImportStatus } from '../api.ts';
import { unequalText } from '../check/verdict.ts';
import { statusText } from '../status-text.ts';
import { localeText } from '../review.ts';

export const STEP_PLANS = {
  compare: [
    'Compare every replicated table with the source. Writes to each table wait there briefly, one table at a time.',
  ],
  finish: [
    'Compare the replicated tables while the source is in service. A comparison that took over five minutes can count for a day.',
    "Make the source database read-only, and end its sessions. Revoke CONNECT, except from the import's user, replication users and the provider's roles.",
    'Wait for the last changes. Bring over and check sequences, materialized views and the tables that do not replicate.',
    'Put the database into service here. If an earlier step fails, undo the changes at the source.',
  ],
  abort: [
    "Drop the unfinished copy here, and the import's slot and publication at the source. The source's data stays.",
  ],
  cleanup: ["Look for writes at the source since the finish, then drop the import's slot and publication there."],
};

function pauseLines({ unreplicated_bytes: bytes = 0 }: ImportStatus): readonly string[] {
  if (bytes === 0) return [];
  return [
    `Writes stay stopped while --finish copies and compares ${sizeText(bytes)} of tables that do not replicate, including new partitions.`,
  ];
}

export function stepPlan(step: keyof typeof STEP_PLANS, status: ImportStatus): readonly string[] {
  return step === 'finish' ? [...STEP_PLANS.finish, ...pauseLines(status)] : STEP_PLANS[step];
}

const NEXT_OPTION = {
  copying: '--abort',
  following: '--finish',
  finishing: '--finish',
  finished: '--cleanup',
  aborting: '--abort',
};

function section(title: string, lines: readonly string[], bullet = '  - '): readonly string[] {
  return lines.length === 0 ? [] : ['', title, ...lines.map((line) => bullet + line)];
}

function command(option: string, database: string): string {
  return shellCommand('kornakctl', 'import', option, '--database', database);
}

export function planLines(plan: ImportPlan): readonly string[] {
  const room = plan.nodes.map(
    ({ member, free_bytes: free }) => `${member} ${free === null ? 'unknown' : sizeText(free)}`,
  );
  return [
    `Source:      ${plan.source}, PostgreSQL ${plan.source_version}`,
    `Database:    ${plan.database}, PostgreSQL ${plan.version}, ${localeText(plan.locale)}`,
    `Owner:       ${plan.owner}; ${plan.database}_rw can write every table, and ${plan.database}_ro can read it`,
    `Size:        ${sizeText(plan.bytes)}; tables: ${plan.tables}`,
    `Free space:  ${room.join(', ')}`,
    `Extensions:  ${plan.extensions.join(', ') || 'none'}`,
    ...section('Left out:', plan.left_out),
    ...section('Changes at the source:', plan.source_changes),
    ...section('Notes:', plan.notes),
    ...section('The cluster file needs these lines, also for nodes that you add later:', plan.cluster_file, ''),
    '',
  ];
}

export function statusLines(status: ImportStatus): readonly string[] {
  const { phase, database, trouble } = status;
  if (phase === 'following' && trouble !== undefined)
    return [statusText(status), `  Next: fix the cause, or run ${command('--abort', database)}`];
  const isRunning = trouble === undefined && phase !== 'following' && phase !== 'finished';
  return [
    statusText(status),
    ...pauseLines(status).map((line) => `  ${line}`),
    ...(status.needs_comparison
      ? [`  --finish compares the tables again first. To do that now: ${command('--compare', database)}`]
      : []),
    `  Next: ${isRunning ? 'kornakctl operations list' : command(NEXT_OPTION[phase], database)}`,
  ];
}

/** Says that the copy matches only if all of it was compared, and nothing is missing. */
function comparisonLines({ tables, rows, sequences = 0, unequal }: Compared, isComplete: boolean): readonly string[] {
  const views = unequal.filter((it) => it.state === 'refreshed' && (it.rows !== 0 || it.source_rows === 0));
  const others = unequal.filter((it) => !views.includes(it));
  const counts = `tables ${tables}, rows ${rows}${sequences === 0 ? '' : `, sequences ${sequences}`}`;
  return [
    `${isComplete && others.length === 0 ? 'The copy matches the source' : 'Equal to the source'}: ${counts}.`,
    ...section('Different or left out:', others.map(unequalText)).slice(1),
    ...section('Materialized views, refreshed here:', views.map(unequalText)).slice(1),
  ];
}

export function resultLines(
  { database, outcome, compared, pause_ms: pauseMs, notes }: ImportResult,
  connection: readonly string[],
): readonly string[] {
  const [headline, ...next] = {
    imported: [`Imported database ${database}.`],
    following: [
      `Database ${database} is copied, and follows the source.`,
      `When you are ready to move the application: ${command('--finish', database)}`,
    ],
    compared: [`Compared the import of ${database} with the source.`],
    finished: [
      `Database ${database} is in service${pauseMs === undefined ? '' : `, ${(pauseMs / 1000).toFixed(1)} s after writes were stopped`}.`,
      `The source retains WAL until you run this, once the application has moved: ${command('--cleanup', database)}`,
    ],
    aborted: [`Removed the import of ${database}.`],
    cleaned: [`Cleaned up the import of ${database}.`],
  }[outcome];
  const proof =
    compared === undefined ? [] : comparisonLines(compared, outcome === 'imported' || outcome === 'finished');
  return [headline ?? '', ...proof, ...notes.map((note) => `Note: ${note}`), ...connection, ...next];
}
