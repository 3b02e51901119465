// kornakctl sessions: the blocking tree, and cancelling or ending one session.
import { namedCluster } from '../../../client/read-cluster.ts';
import { confirmPlan } from '../../../ctl/confirm-plan.ts';
import type { Session } from '../../../ctl/session.ts';
import { MONITOR_ERRORS } from '../../../errors/features/monitor.ts';
import { shellCommand } from '../../../system/shell-quote.ts';
import {
  canBeSignalled,
  clientText,
  type SessionFilter,
  type SessionList,
  type TreeSession,
  waitText,
} from '../sessions/sessions.ts';
import { fetchSessions, planSignal, runSignal } from '../sessions/signal.ts';
import { plain } from '../text.ts';
import { type Block, blockLines, queryCell, secondsText, type Style, table } from './print-stats.ts';
import { chosenMember, showView, type ViewOptions } from './show-stats.ts';
import type { SignalOptions } from '../commands.ts';

export type SessionsOptions = ViewOptions & SessionFilter;

const INDENT_MAX = 6;

export function showSessions(options: SessionsOptions, session: Session): Promise<number> {
  const cluster = namedCluster(options.cluster, session);
  return showView(
    { ...options, view: 'sessions' },
    session,
    (member) => fetchSessions(session, member, options),
    (list, style) => [
      `${list.total} of ${list.max_connections} connections: ${list.active} active (${list.waiting_for_lock} waiting for a lock), ${list.idle_in_transaction} idle in transaction`,
      ...list.crowded_proxies.map(({ summary }) => `${summary}.`),
      sessionTable(`${options.all === true ? 'Sessions' : 'Working sessions'} on ${list.member}`, list.rows, style),
      ...(list.omitted_count > 0 ? [`${list.omitted_count} more not shown; raise --limit to see them.`] : []),
      ...advice(cluster, list),
    ],
  );
}

function sessionTable(title: string, rows: readonly TreeSession[], style: Style): Block {
  const branch = ({ depth, pid }: TreeSession): string =>
    depth === 0 ? String(pid) : `${'  '.repeat(Math.min(depth, INDENT_MAX) - 1)}+ ${pid}`;
  const client = ['Client', clientText] as const;
  return table<TreeSession>(title, rows, [
    ['PID', (row) => (style === 'csv' ? row.pid : branch(row))],
    ...(style === 'csv' ? [['Blocked by', (row: TreeSession) => row.blocked_by.join(' ')] as const] : []),
    ['Blocks', (row) => row.blocking_count || null],
    ['Application', (row) => row.application],
    ['User', (row) => row.user],
    ['Database', (row) => row.database],
    ['State', (row) => row.state ?? row.backend_type],
    ['For', (row) => row.state_seconds, secondsText],
    ['Transaction', (row) => row.transaction_seconds, secondsText],
    ['Waits for', waitText],
    ...(style === 'csv' ? [] : [client]),
    ['Query', (row) => queryCell(row.query, style)],
    // Scripts rely on the positions of the other columns.
    ...(style === 'csv' ? [client] : []),
  ]);
}

function advice(cluster: string, { member, rows: [first] }: SessionList): readonly string[] {
  if (first === undefined || first.blocking_count === 0) return [];
  const { pid, blocking_count: count, started_at: startedAt } = first;
  const blocks = `blocks ${count} ${count === 1 ? 'session' : 'sessions'}`;
  if (pid === 0) return [`A prepared transaction ${blocks}: ${MONITOR_ERRORS.preparedTransaction().hint}.`];
  if (first.waits_for_standby)
    return [`Session ${pid} ${blocks} while it waits for a standby. Run "kornakctl doctor".`];
  if (!canBeSignalled(first) || startedAt === null) return [];
  const command = shellCommand(
    'kornakctl',
    'sessions',
    'end',
    cluster,
    '-m',
    member,
    '--pid',
    String(pid),
    '--started',
    startedAt,
  );
  return [`Session ${pid} ${blocks}. To end it:`, `  ${command}`];
}

export async function signalSession(options: SignalOptions, session: Session): Promise<number> {
  const { action, pid, started, force, allowUnreplicated } = options;
  const { terminal } = session;
  const member = await chosenMember(options, session);
  // An operator who confirms has seen the warning.
  const wanted = { action, pid, started_at: started, allow_unreplicated: allowUnreplicated === true || !force };
  const { session: found, steps, warnings } = await planSignal(session, member, wanted);
  terminal.table(
    blockLines([sessionTable(`Session on ${member.name}`, [{ ...found, depth: 0 }], 'short'), ...steps], 'short').join(
      '\n',
    ),
  );
  for (const warning of warnings) terminal.talk(`Warning: ${warning}`);
  const question = action === 'cancel' ? 'Cancel this query?' : 'End this session?';
  const plan = { action: `${action} session ${pid}`, question, declined: MONITOR_ERRORS.signalDeclined({ pid }) };
  if (!(await confirmPlan(plan, options, terminal))) return 0;
  await runSignal(session, member, {
    ...wanted,
    started_at: found.started_at ?? undefined,
    query_started_at: found.query_started_at ?? undefined,
    // --force also ends a session that keeps beginning new transactions.
    transaction_started_at: options.force === true ? undefined : found.transaction_started_at,
    allow_unreplicated: allowUnreplicated || found.waits_for_standby,
  });
  terminal.out(plain(`${action === 'cancel' ? 'Cancelled the query of' : 'Ended'} session ${pid} on ${member.name}`));
  return 0;
}
