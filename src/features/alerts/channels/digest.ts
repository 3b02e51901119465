// The text of a message about several alerts. The most urgent one is given in full, and each other one gets a line.
import { CONDITIONS } from '../../health/catalog.ts';
import { byCause, type Finding, keyOf, urgencyOf } from '../../health/verdict.ts';
import { type Digest, isCritical, isEvent, isNewFailover, isOpen } from '../ledger/conversations.ts';
import type { Incident } from '../ledger/ledger.ts';
import { isActive, plainSummary } from '../ledger/transitions.ts';
import { headingOf, type Notification, notificationOf, type Sender } from './notification.ts';

/** These keep a message within Telegram's 4096 characters. */
const SUMMARIES_LENGTH_MAX = 3_000;
const STILL_OPEN_LENGTH_MAX = 300;
const HINTS_MAX = 4;
const HINTS_LENGTH_MAX = 700;
/** A critical alert or a crash gets this many times the room of another alert. */
const IMPORTANT_SHARES = 6;

/** `findings` say which alert explains another. */
export function digestNotification(
  { news, incidents }: Digest,
  findings: readonly Finding[],
  sender: Sender,
): Notification {
  const all = news.map((item) => {
    // A failover is news even if its alert has expired before the channel could be reached.
    const incident = isNewFailover(item) ? { ...item.incident, resolvedMs: undefined } : item.incident;
    const { causes, hint } = findings.find((each) => keyOf(each) === keyOf(incident)) ?? {};
    return { ...incident, causes, hint };
  });
  const groups = byCause(all.filter(isActive));
  const active = groups.flatMap(({ cause, consequences }) => [cause, ...consequences]);
  const ended = all.filter((each) => !isActive(each));
  // The causes of an alert that has ended are no longer known, but a lost member is the usual one.
  const mainEnded = ended.find((each) => isCritical(each) || each.alert === 'member_down') ?? ended[0];
  // A new problem or a failover must not be hidden below the subject "resolved".
  const lead =
    mainProblem(groups.map(({ cause }) => cause)) ??
    active.find(({ alert }) => alert === 'failover') ??
    mainEnded ??
    active[0] ??
    news[0].incident;
  const consequences = groups.find(({ cause }) => cause === lead)?.consequences ?? [];
  const unrelated = active.filter((each) => !consequences.includes(each));
  const linesOf = lineWriter(
    lead,
    all.filter((each) => each !== lead),
  );
  const section = (heading: string, items: readonly Incident[]): readonly string[] => {
    const lines = items.filter((each) => each !== lead).flatMap((each) => linesOf(each));
    return lines.length === 0 ? [] : [heading, ...lines];
  };
  const earlier = incidents.filter((each) => isOpen(each) && !all.some(({ id }) => id === each.id)).map(nameOf);
  const lines = [
    ...section('Consequences:', consequences),
    ...section('Also open:', unrelated.filter(isOpen)),
    ...section('Events:', unrelated.filter(isEvent)),
    ...section('Resolved:', ended),
    ...(earlier.length === 0 ? [] : [plainSummary(`Still open: ${earlier.join(', ')}`, STILL_OPEN_LENGTH_MAX)]),
  ];
  return {
    ...notificationOf({ incident: lead, status: isActive(lead) ? 'firing' : 'resolved' }, sender, findings),
    conversation: { id: (incidents[0] ?? lead).id, subject: subjectEnd(lead, all, incidents), lines },
  };
}

/**
 * `causes` has the most urgent first. A lost member comes before its equals, because its machine may have returned while the
 * message waited. The alerts that it caused are then still open, but no longer name their cause.
 */
function mainProblem<Item extends Incident>(causes: readonly Item[]): Item | undefined {
  const first = causes.find(({ alert }) => CONDITIONS[alert].severity !== 'info');
  if (first === undefined) return undefined;
  return causes.find((each) => each.alert === 'member_down' && urgencyOf(each) === urgencyOf(first)) ?? first;
}

/** The name is the one that the runbook and silences use. */
function nameOf({ alert, member }: Incident): string {
  return member === '' ? alert : `${alert} (${member})`;
}

function labelOf(incident: Incident): string {
  return `- ${CONDITIONS[incident.alert].severity.toUpperCase()} ${nameOf(incident)}${isActive(incident) ? '' : ', was'}: `;
}

function sharesOf(incident: Incident): number {
  return isActive(incident) && (isCritical(incident) || incident.alert === 'postgres_crashed') ? IMPORTANT_SHARES : 1;
}

/** Divides the room among the summaries. The first few critical alerts of another kind also keep their hints. */
function lineWriter(lead: Incident, others: readonly Incident[]): (incident: Incident) => readonly string[] {
  const critical = others.filter((each) => isOpen(each) && isCritical(each) && each.alert !== lead.alert);
  const hinted = [...new Map(critical.map((each) => [each.alert, each])).values()].slice(0, HINTS_MAX);
  const hasRoom = hinted.map((each) => headingOf(each).hint).join('').length <= HINTS_LENGTH_MAX;
  const hintOf = (each: Incident) =>
    hinted.includes(each) ? [`  Hint: ${headingOf(hasRoom ? each : { ...each, hint: undefined }).hint}`] : [];
  const fixed = [lead.summary, headingOf(lead).hint, ...others.map(labelOf), ...hinted.flatMap(hintOf)].join('\n');
  const share =
    Math.max(0, SUMMARIES_LENGTH_MAX - fixed.length) / others.reduce((sum, each) => sum + sharesOf(each), 0);
  return (each) => [labelOf(each) + plainSummary(each.summary, Math.floor(share * sharesOf(each))), ...hintOf(each)];
}

/** A phone shows only the subject, so that says whether the worst is over, and whether anything is left. */
function subjectEnd(lead: Incident, news: readonly Incident[], incidents: readonly Incident[]): string {
  const rest = news.filter((each) => isActive(each) && each.alert !== lead.alert);
  const second =
    rest.find((each) => isOpen(each) && isCritical(each)) ?? rest.find(({ alert }) => alert === 'failover');
  const others = news.filter((each) => each !== second && isActive(each) === isActive(lead)).length - 1;
  const more = `${second ? `, ${headingOf(second).title}` : ''}${others === 0 ? '' : `, and ${others} more`}`;
  const open = incidents.filter(isOpen);
  if (!isActive(lead)) return open.length === 0 ? more : `${more}; ${open.length} still open`;
  const over = open.some(isCritical) ? undefined : news.find((each) => !isActive(each) && isCritical(each));
  return over === undefined ? more : `${more}; resolved: ${headingOf(over).title}`;
}
