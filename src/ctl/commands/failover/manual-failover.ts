// switchover and failover: prompts, then one REST request, or a write to etcd if the REST API is unreachable.
import { type ApiReply, withPath } from '../../../api/client.ts';
import { leaderMember } from '../../../core/layout/decode-cluster.ts';
import type { ClusterView } from '../../../core/model/cluster.ts';
import { isStandbyCluster } from '../../../core/settings/is-standby-cluster.ts';
import { localStamp } from '../../output/local-time.ts';
import { namedCluster, tryRead, readExisting } from '../../../client/read-cluster.ts';
import { printedMembers } from '../../output/print-members.ts';
import { refusedExit, type Session } from '../../session.ts';
import {
  type Action,
  type ManualFailoverOptions,
  confirmedRequest,
  type Confirmed,
} from './manual-failover-request.ts';
import { printFailure } from '../../output/print-failure.ts';

/** The API answers once the outcome is known, within 2 * max(10 s, loop_wait). */
const BUDGET_MS = 180_000;
const NO_SUCH_OPERATION = 'Server does not support this operation';

/** Changes the leader. A switchover needs a healthy leader, and a failover does not. */
export async function manualFailover(
  action: Action,
  options: ManualFailoverOptions,
  session: Session,
): Promise<number> {
  const cluster = namedCluster(options.cluster, session);
  const { view, config } = await readExisting(cluster, session);
  session.terminal.out('Current cluster topology');
  session.terminal.table(printedMembers({ cluster, view, format: 'pretty' }));
  const settled = await confirmedRequest(action, options, {
    cluster,
    view,
    isStandbyCluster: isStandbyCluster(config ?? {}),
    terminal: session.terminal,
  });
  session.terminal.progress('waiting for the new leader');
  const reply = await post(action, settled, view, session);
  const stamp = localStamp(session.terminal.now());
  if (reply.kind === 'late') return failed(action, `result unknown, details: ${reply.why}`, reply, session);
  if (reply.kind === 'unreachable') {
    session.terminal.out(`${stamp} Could not ${action} using Patroni api, falling back to DCS`);
    await session.dcs.writeFailover(cluster, settled.request, view.failover.revision);
    await session.dcs.record(cluster, `${action} ${JSON.stringify(settled.request)}: written directly to etcd`);
  } else if (reply.status === 200 || reply.status === 202) {
    session.terminal.out(`${stamp} ${reply.body}`);
  } else {
    const result = reply.body.toLowerCase().includes('status unknown') ? 'result unknown' : 'failed';
    return failed(action, `${result}, details: ${reply.status}, ${reply.body}`, reply, session);
  }
  const after = await tryRead(cluster, session);
  if ('why' in after) session.terminal.talk(`Warning: the new state of the cluster is unknown: ${after.why}`);
  else session.terminal.table(printedMembers({ cluster, view: after.view, format: 'pretty' }));
  return 0;
}

/**
 * Sends the request to the leader, or to the candidate if there is none. Any other member would add a round trip
 * through etcd.
 */
async function post(action: Action, { request }: Confirmed, view: ClusterView, session: Session): Promise<ApiReply> {
  const candidate = view.members.find(({ name }) => name === request.candidate);
  const apiUrl = (leaderMember(view) ?? candidate)?.data.apiUrl;
  if (apiUrl === undefined) return { kind: 'unreachable', why: 'no member has published an api_url' };
  const body = { candidate: request.candidate ?? null, leader: request.leader, scheduled_at: request.scheduledAt };
  const call = (path: string): Promise<ApiReply> =>
    session.callApi({ method: 'POST', url: withPath(apiUrl, path) ?? apiUrl, body, budgetMs: BUDGET_MS });
  const reply = await call(`/${action}`);
  const isOld = reply.kind === 'answered' && reply.status === 501 && reply.body.includes(NO_SUCH_OPERATION);
  return isOld && action === 'switchover' ? call('/failover') : reply;
}

function failed(action: Action, details: string, reply: ApiReply, session: Session): number {
  const title = action === 'switchover' ? 'Switchover' : 'Failover';
  printFailure(`${title} ${details}`, reply, session.terminal);
  return refusedExit(session);
}
