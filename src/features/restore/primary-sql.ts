// Reaches the primary from a member that restores a copy.
import { addressOf } from '../../api/status/cluster-document.ts';
import type { ClusterView } from '../../core/model/cluster.ts';
import type { Instance } from '../copies/instance.ts';
import type { LocalMember } from '../feature.ts';
import { sqlOn } from '../host/run-sql.ts';
import { runningPrimary } from './plan/survey.ts';

/** Undefined unless another member is the primary. */
export function remotePrimary(
  { context, member }: Instance,
  view: ClusterView | undefined,
): Pick<LocalMember, 'sql'> | undefined {
  const primary = view && runningPrimary(view);
  const { host, port = 5432 } = addressOf(primary?.data.connUrl);
  if (host === undefined || primary?.name === context.name) return undefined;
  const { database, superuser: login } = member.config().postgresql;
  return { sql: sqlOn({ host, port, database, login }, 'restore') };
}
