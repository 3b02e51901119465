import { callMember, documentOf } from '../../../client/call-member.ts';
import { memberAt } from '../../../client/members/find.ts';
import { isFeatureConfigured } from '../../../config/features/feature-settings.ts';
import type { LocalConfig } from '../../../config/local-config.ts';
import { recordField } from '../../../core/layout/fields.ts';
import type { FeatureContext } from '../../feature.ts';
import { FAILING_CHANNEL } from './failing-channel.ts';
import { type Inspection, ROSTER } from './inspection.ts';

const ROSTER_MS = 1_500;

/** The alerts remember a dead member for longer than etcd does. A request would start them if they are not configured. */
export async function fromAlerts(
  context: Pick<FeatureContext, 'sources' | 'callApi'>,
  { name, restapi }: LocalConfig,
): Promise<Pick<Inspection, 'roster' | 'failing_channels'>> {
  if (!isFeatureConfigured(context.sources(), 'alerts')) return {};
  const call = { method: 'GET', path: '/kornak/alerts/report', budgetMs: ROSTER_MS } as const;
  const report = documentOf(await callMember(memberAt(name, restapi.apiUrl), call, context));
  return {
    roster: ROSTER.safeParse(recordField(report, 'ledger')['roster']).data,
    failing_channels: FAILING_CHANNEL.array().safeParse(report?.['failingChannels']).data,
  };
}
