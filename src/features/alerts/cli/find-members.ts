import type { ClusterView } from '../../../core/model/cluster.ts';
import type { OperationRecord } from '../../../core/operations/record.ts';
import { noSuchCluster, tryRead } from '../../../client/read-cluster.ts';
import type { Session } from '../../../ctl/session.ts';
import { deadlineIn, within } from '../../../system/deadline.ts';
import { PROCESS_CLOCK } from '../../../system/process-clock.ts';
import { Refusal } from '../../../system/refusal.ts';
import { lateText } from '../../monitor/time-limits.ts';
import type { Address } from '../probe.ts';
import { addressesOf } from '../ledger/roster.ts';
import { fetchReport } from '../report.ts';

export type Located =
  | {
      readonly members: readonly Address[];
      readonly view: ClusterView;
      readonly operations?: readonly OperationRecord[] | undefined;
    }
  | { readonly members: readonly Address[]; readonly view: undefined; readonly etcdError: string };

/** Without etcd, the member whose file was given with -c names the others. Each of the two attempts gets `stepMs`. */
export async function findMembers(cluster: string, session: Session, stepMs = 6_000): Promise<Located> {
  const reading = (await within(tryRead(cluster, session), deadlineIn(PROCESS_CLOCK, stepMs))) ?? {
    why: `etcd ${lateText(stepMs)}`,
  };
  if (!('why' in reading)) {
    if (reading.isAbsent === true) throw new Refusal(await noSuchCluster(cluster, session));
    const { view } = reading;
    return {
      view,
      operations: reading.operations?.(),
      members: view.members.map(({ name, data }) => ({ name, apiUrl: data.apiUrl ?? '' })),
    };
  }
  const apiUrl = cluster === session.scope ? session.ownApiUrl : undefined;
  const report = apiUrl === undefined ? reading : await fetchReport(apiUrl, session.callApi, { fresh: 'true' }, stepMs);
  if ('why' in report) return { view: undefined, etcdError: reading.why, members: [] };
  const others = addressesOf(report.ledger).filter(({ name }) => name !== report.member);
  return {
    view: undefined,
    etcdError: reading.why,
    members: [{ name: report.member, apiUrl: apiUrl ?? '' }, ...others],
  };
}
