import { reindexBar } from '../../election/reindex-bar.ts';
import { containsName, unionOf } from '../../election/union.ts';
import { isNeverLeader } from '../../model/tags.ts';
import type { Context } from '../context/context.ts';

/** Whether etcd shows another running member that may acquire the leader lock, so that waiting for it makes sense. */
export function mayOthersLead({ view, me }: Context): boolean {
  if (view === undefined) return true;
  const union = unionOf(view);
  return view.members.some(
    ({ name, data }) =>
      name !== me &&
      data.state === 'running' &&
      !isNeverLeader(data.tags) &&
      reindexBar(view, name, data) === undefined &&
      (union.length === 0 || containsName(union, name) || view.failover.value?.candidate === name),
  );
}
