// Asks every member for its usage.
import { callFeature, isUnsupported } from '../../../client/feature-client.ts';
import { isFeatureConfigured } from '../../../config/features/feature-settings.ts';
import { failed, succeeded } from '../../../core/basics/result.ts';
import { reasonOf } from '../../../core/basics/thrown.ts';
import type { FeatureContext, LocalMember } from '../../feature.ts';
import { fromAlerts } from '../../health/facts/from-alerts.ts';
import { RUNS_PATRONI } from '../../health/snapshot.ts';
import { missingMembers } from '../../health/topology.ts';
import { TABLES_API } from '../api.ts';
import type { Observations } from './advise.ts';
import { readUsage, USAGE_MS } from './usage.ts';

/** The feature host may have to start first. */
const START_MS = 3_000;

/** Throws KornakError if this member's own server cannot be read. */
export async function observeMembers(
  context: FeatureContext<'tables'>,
  local: LocalMember,
  database: string | undefined,
): Promise<Observations> {
  const { view, isCurrent } = context.cluster();
  const call = { ...TABLES_API.usage, params: { database }, budgetMs: USAGE_MS + START_MS };
  const others = (view?.members ?? [])
    .filter(({ name }) => name !== context.name)
    .map((member) =>
      callFeature(context, member, call).then(succeeded, (error: unknown) =>
        failed(`${member.name} could not be read: ${isUnsupported(error) ? RUNS_PATRONI : reasonOf(error)}`),
      ),
    );
  const [{ roster }, ...answers] = await Promise.all([
    fromAlerts(context, local.config()),
    readUsage(local, context.name, database).then(succeeded),
    ...others,
  ]);
  const absent =
    view !== undefined && isCurrent
      ? missingMembers(view, roster ?? []).map((name) => `${name} is down`)
      : ['the members cannot be listed without etcd'];
  if (roster === undefined && isFeatureConfigured(context.sources(), 'alerts'))
    absent.push('the alerts did not report which members are expected');
  return {
    usages: answers
      .flatMap((each) => (each.kind === 'succeeded' ? [each.value] : []))
      .toSorted((a, b) => a.member.localeCompare(b.member)),
    gaps: [...absent, ...answers.flatMap((each) => (each.kind === 'failed' ? [each.why] : []))],
  };
}
