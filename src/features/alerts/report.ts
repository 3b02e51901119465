// `GET /kornak/alerts/report`: what one member tells the other members and `kornakctl check`.
import { z } from 'zod';
import { type CallApi, withPath } from '../../api/client.ts';
import { recordFromJson } from '../../core/layout/fields.ts';
import { ALERT_NAMES } from '../health/catalog.ts';
import { FAILING_CHANNEL } from '../health/facts/failing-channel.ts';
import { LEDGER, listOf } from './ledger/ledger.ts';

export const REPORT = z.object({
  version: z.literal(1),
  member: z.string(),
  /** It has just reached the primary itself. */
  seesPrimary: z.boolean(),
  findings: listOf(
    z.object({
      alert: z.enum(ALERT_NAMES),
      member: z.string(),
      summary: z.string(),
      hint: z.string().optional(),
      causes: listOf(z.string()).optional(),
    }),
  ),
  /** The ids of its channels. */
  channels: listOf(z.string()),
  /** Absent while it is too early to say. */
  failingChannels: listOf(FAILING_CHANNEL).optional(),
  /** The notifications that it is sending right now. */
  sending: listOf(z.string()),
  replicaLagBytes: z.number(),
  ledger: LEDGER,
});

export type Report = Readonly<z.infer<typeof REPORT>>;

export interface ReportQuery {
  /** The member fetches the report of this member before it answers. */
  readonly pull?: string;
  /** The member first collects its facts again. */
  readonly fresh?: 'true';
}

/** Returns the reason if there is no report. Never rejects. */
export async function fetchReport(
  apiUrl: string,
  callApi: CallApi,
  query: ReportQuery,
  budgetMs: number,
): Promise<Report | { readonly why: string; readonly isSilent?: true; readonly isUnsupported?: true }> {
  const url = withPath(apiUrl, `/kornak/alerts/report?${new URLSearchParams({ ...query }).toString()}`) ?? apiUrl;
  const reply = await callApi({ method: 'GET', url, budgetMs });
  if (reply.kind !== 'answered') return { why: reply.why, isSilent: true };
  const body = recordFromJson(reply.body);
  // Patroni answers an unknown path with its status.
  if (body?.['patroni'] !== undefined) return { why: 'it has no alerts', isUnsupported: true };
  return REPORT.safeParse(body).data ?? { why: `HTTP ${reply.status}` };
}
