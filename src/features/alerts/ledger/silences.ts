import type { JsonRecord } from '../../../core/model/json-record.ts';
import { oneLine } from '../../../core/layout/one-line.ts';
import { ALERT_NAMES, ALERTS, isAlertName } from '../catalog.ts';
import { type Ledger, type Silence, SILENCES_MAX } from './ledger.ts';

const DAYS_MAX = 90;
const REASON_LENGTH_MAX = 200;

/** The silence that a `SilenceRequest` asks for, or what is wrong with the request. */
export function requestedSilence(body: JsonRecord, ledger: Ledger, id: string, nowMs: number): Silence | string {
  const { alert, seconds, member = '', reason = '' } = body;
  if (typeof alert !== 'string' || (alert !== 'all' && !isAlertName(alert)))
    return `the alert must be all or one of ${ALERT_NAMES.join(', ')}`;
  if (typeof seconds !== 'number' || seconds < 1 || seconds > DAYS_MAX * 86_400)
    return `the duration must be between 1 second and ${DAYS_MAX} days`;
  if (typeof reason !== 'string' || reason.length > REASON_LENGTH_MAX)
    return `the reason must be text of at most ${REASON_LENGTH_MAX} characters`;
  if (typeof member !== 'string') return 'the member must be a name';
  const endsMs = Math.round(nowMs + seconds * 1000);
  return (
    objection(alert, member, ledger, nowMs) ?? { id, alert, member, reason: oneLine(reason), endsMs, keepMs: endsMs }
  );
}

function objection(alert: string, member: string, ledger: Ledger, nowMs: number): string | undefined {
  if (ledger.silences.filter(({ keepMs }) => keepMs > nowMs).length >= SILENCES_MAX)
    return `there are already ${SILENCES_MAX} silences, including those that were removed before their end`;
  if (member === '') return undefined;
  if (isAlertName(alert) && ALERTS[alert].about === 'cluster')
    return `${alert} is about the cluster, not about a member`;
  const names = new Set([...ledger.roster.map(({ name }) => name), ...ledger.incidents.map((each) => each.member)]);
  return names.has(member) ? undefined : `no member is named ${oneLine(member)}`;
}

export function withSilenceEnded(ledger: Ledger, id: string): Ledger {
  return { ...ledger, silences: ledger.silences.map((each) => (each.id === id ? { ...each, endsMs: 0 } : each)) };
}
