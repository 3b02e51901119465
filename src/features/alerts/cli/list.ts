import { oneLine } from '../../../core/basics/one-line.ts';
import { rowsFormat } from '../../../ctl/output/format.ts';
import { localSeconds } from '../../../ctl/output/local-time.ts';
import { prettyTable } from '../../../ctl/output/pretty-table.ts';
import { printedFields } from '../../../ctl/output/print-rows.ts';
import type { Session } from '../../../ctl/session.ts';
import { ALERTS_ERRORS } from '../../../errors/features/alerts.ts';
import { groupsOf } from '../../health/verdict.ts';
import { ALERTS_API } from '../api.ts';
import type { AlertsStatus, AlertStatus, AttemptHistory, PendingStatus, SilenceStatus } from '../status.ts';
import { ask, membersOf, noAnswer } from './call-members.ts';
import type { ListOptions } from '../commands.ts';

const FIELDS = ['id', 'alert', 'severity', 'member', 'started_at', 'resolved_at', 'summary'] as const;
const STATUS_MS = 8_000;

export async function list(options: ListOptions, session: Session): Promise<number> {
  const { terminal } = session;
  const members = await membersOf(options.cluster, session);
  const answers = await Promise.all(
    members.map((member) => ask(member, { ...ALERTS_API.status, budgetMs: STATUS_MS }, session)),
  );
  const statuses = answers.flatMap((answer) => ('body' in answer ? [answer.body] : []));
  if (statuses.length === 0) throw noAnswer(answers);
  const unanswered = answers.flatMap(({ member, ...answer }) =>
    'problem' in answer ? [{ member, error: answer.problem.message }] : [],
  );
  const overview = overviewOf(statuses);
  const format = rowsFormat(options);
  const rows = [...overview.alerts, ...(options.resolved === true ? overview.resolved : [])];
  if (format !== undefined)
    terminal.out(
      printedFields(
        format,
        FIELDS,
        rows.map((it) => ({ ...it, resolved_at: it.resolved_at ?? '' })),
      ),
    );
  else if (options.json === true) terminal.out(JSON.stringify({ ...overview, unanswered }));
  else terminal.out(overviewText(overview, options.resolved === true));
  for (const { error } of unanswered) terminal.talk(oneLine(`Warning: ${error}`));
  return 0;
}

/** Members agree unless they cannot reach each other, so this shows whatever any of them knows. */
function overviewOf(statuses: readonly AlertsStatus[]) {
  const distinct = <Item>(read: (status: AlertsStatus) => readonly Item[], key: (item: Item) => string): Item[] => [
    ...new Map(statuses.flatMap(read).map((item) => [key(item), item])).values(),
  ];
  const idOf = ({ id }: AlertStatus | SilenceStatus): string => id;
  const resolved = distinct((status) => status.resolved, idOf);
  const alerts = distinct((status) => status.alerts, idOf).filter(({ id }) => !resolved.some((each) => each.id === id));
  const held = statuses.flatMap(({ pending }) =>
    pending.filter((each) => each.held_by !== undefined || each.is_silenced === true),
  );
  return {
    alerts,
    pending: distinct(
      // A member knows of a hold or a machine's silence only for the problems that it sees itself.
      (status) => [...status.pending, ...held],
      ({ alert, member }) => `${alert}/${member}`,
    ).filter(({ alert, member }) => !alerts.some((each) => each.alert === alert && each.member === member)),
    resolved,
    silences: distinct((status) => status.silences, idOf),
    channels: statuses.flatMap(({ member, channels }) => channels.map((channel) => ({ member, ...channel }))),
    heartbeats: statuses.flatMap(({ member, heartbeat }) =>
      heartbeat === undefined ? [] : [{ member, ...heartbeat }],
    ),
  };
}

function overviewText(overview: ReturnType<typeof overviewOf>, showsResolved: boolean): string {
  const { alerts, pending, resolved, silences, channels, heartbeats } = overview;
  const receivers = [
    ...channels.map((each) => ({
      ...each,
      queue: `${each.queued}${each.dropped > 0 ? ` (${each.dropped} dropped)` : ''}`,
    })),
    ...heartbeats.map((each) => ({ ...each, name: 'heartbeat', target: '', queue: '' })),
  ];
  const sections = [
    alerts.length === 0
      ? ['No alert is firing.']
      : groupsOf(alerts, ({ id }) => id).flatMap(({ cause, consequences }) => [
          ...alertLines(cause),
          ...consequences.map(consequenceLine),
        ]),
    pending.map(pendingLine),
    showsResolved ? resolved.map(resolvedLine) : [],
    silences.map(silenceLine),
    receivers.length === 0
      ? [`Notifications are off: ${ALERTS_ERRORS.noChannels().message} in kornak.alerts.channels.`]
      : [
          table(
            ['Channel', 'Member', 'Target', 'State', 'Queued', 'Last delivery'],
            receivers.map((each) => [each.name, each.member, each.target, each.state, each.queue, lastDelivery(each)]),
          ),
        ],
    receivers.flatMap(({ name, member, error }) =>
      error === undefined ? [] : [oneLine(`${name} on ${member}: ${error}`)],
    ),
  ];
  return sections
    .filter(({ length }) => length > 0)
    .map((lines) => lines.join('\n'))
    .join('\n\n');
}

function alertLines(status: AlertStatus): readonly string[] {
  const { id, alert, severity, member, summary, hint, runbook, started_at: start, is_silenced: isSilenced } = status;
  const since = `since ${timeText(start)}${isSilenced ? ', silenced' : ''}`;
  return [
    `${severity.toUpperCase()} ${subjectText(alert, member)} ${since}, id ${id}`,
    `  ${summary}`,
    `  hint: ${hint}`,
    `  runbook: ${runbook}`,
  ].map(oneLine);
}

function consequenceLine({ id, alert, member, summary }: AlertStatus): string {
  return oneLine(`  consequence: ${subjectText(alert, member)}, id ${id}: ${summary}`);
}

function pendingLine({ alert, member, summary, held_by: holder, is_silenced: isSilenced }: PendingStatus): string {
  const subject = subjectText(alert, member);
  return oneLine(
    holder === undefined
      ? `${isSilenced === true ? 'SILENCED' : 'PENDING'} ${subject}: ${summary}`
      : `HELD ${subject} during ${holder.kind} ${holder.operation}: ${summary}`,
  );
}

function resolvedLine({ alert, member, started_at: start, resolved_at: end = start }: AlertStatus): string {
  return oneLine(`RESOLVED ${subjectText(alert, member)} from ${timeText(start)} until ${timeText(end)}`);
}

export function silenceLine({ id, alert, member, reason, ends_at: end }: SilenceStatus): string {
  return oneLine(
    `Silence ${id}: ${subjectText(alert, member)} until ${timeText(end)}${reason === '' ? '' : ` (${reason})`}`,
  );
}

function subjectText(alert: string, member: string): string {
  return member === '' ? alert : `${alert} on ${member}`;
}

function lastDelivery({ last_success_at: at }: AttemptHistory): string {
  return at === undefined ? '' : timeText(at);
}

function timeText(iso: string): string {
  return localSeconds(new Date(iso));
}

function table(titles: readonly string[], rows: readonly (readonly string[])[]): string {
  return prettyTable(
    titles.map((title) => ({ title })),
    rows.map((row) => row.map(oneLine)),
  );
}
