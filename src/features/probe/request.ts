// Asks the leader to run the probe.
import type { Client } from '../../client/client.ts';
import { callFeature } from '../../client/feature-client.ts';
import { leaderMember } from '../../core/layout/decode-cluster.ts';
import type { ClusterView } from '../../core/model/cluster.ts';
import { PROBE_ERRORS } from '../../errors/features/probe.ts';
import { Refusal } from '../../system/refusal.ts';
import { PROBE_API } from './api.ts';
import type { ProbeRun, RunRequest } from './status.ts';

const RUN_MS = 65_000;

export async function requestRun(
  client: Pick<Client, 'callApi'>,
  { cluster, view }: { readonly cluster: string; readonly view: ClusterView },
  body: RunRequest,
): Promise<ProbeRun> {
  const leader = leaderMember(view);
  if (leader === undefined) throw new Refusal(PROBE_ERRORS.noLeader({ cluster }));
  return callFeature(client, leader, { ...PROBE_API.run, body, budgetMs: RUN_MS });
}
