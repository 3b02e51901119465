import { z } from 'zod';
import { oneLine } from '../../../core/basics/one-line.ts';
import { failed, type Result, succeeded } from '../../../core/basics/result.ts';
import { ALERT_NAMES, CONDITIONS, isAlertName } from '../../health/catalog.ts';
import type { SilenceRequest } from '../status.ts';
import { type Ledger, type Silence, SILENCES_MAX } from './ledger.ts';

const DAYS_MAX = 90;
const REASON_LENGTH_MAX = 200;

export const SILENCE_REQUEST = z.object({
  alert: z.enum(['all', ...ALERT_NAMES], `the alert must be all or one of ${ALERT_NAMES.join(', ')}`),
  seconds: z
    .number(`the duration must be between 1 second and ${DAYS_MAX} days`)
    .min(1)
    .max(DAYS_MAX * 86_400),
  member: z.string('the member must be a name').default(''),
  reason: z
    .string(`the reason must be text of at most ${REASON_LENGTH_MAX} characters`)
    .max(REASON_LENGTH_MAX)
    .default(''),
}) satisfies z.ZodType<SilenceRequest>;

export type ValidSilence = z.output<typeof SILENCE_REQUEST>;

/** The silence that the request asks for, or what is wrong with the request. */
export function requestedSilence(request: ValidSilence, ledger: Ledger, id: string, nowMs: number): Result<Silence> {
  const { alert, seconds, member, reason } = request;
  const endsMs = Math.round(nowMs + seconds * 1000);
  const silence = { id, alert, member, reason: oneLine(reason), endsMs, keepMs: endsMs };
  const why = objection(alert, member, ledger, nowMs);
  return why === undefined ? succeeded(silence) : failed(why);
}

function objection(alert: string, member: string, ledger: Ledger, nowMs: number): string | undefined {
  if (ledger.silences.filter(({ keepMs }) => keepMs > nowMs).length >= SILENCES_MAX)
    return `there are already ${SILENCES_MAX} silences, including those that were removed before their end`;
  if (member === '') return undefined;
  if (isAlertName(alert) && CONDITIONS[alert].about === 'cluster')
    return `${alert} is about the cluster, not about a member`;
  const names = new Set([...ledger.roster.map(({ name }) => name), ...ledger.incidents.map((each) => each.member)]);
  return names.has(member) ? undefined : `no member is named ${oneLine(member)}`;
}

export function withSilenceEnded(ledger: Ledger, id: string): Ledger {
  return { ...ledger, silences: ledger.silences.map((each) => (each.id === id ? { ...each, endsMs: 0 } : each)) };
}
