// Calls the probe's routes.
import type { Client } from '../../client/client.ts';
import { callFeature } from '../../client/feature-client.ts';
import { leaderMember } from '../../core/layout/decode-cluster.ts';
import type { ClusterView, Member } from '../../core/model/cluster.ts';
import { HOST_ERRORS } from '../../errors/features/host.ts';
import { PROBE_ERRORS } from '../../errors/features/probe.ts';
import { Refusal } from '../../system/refusal.ts';
import { PROBE_API } from './api.ts';
import type { ProbeRun, ProbeStatus, RunRequest } from './status.ts';

const RUN_MS = 65_000;
const STATUS_MS = 15_000;
const OFF = new Set([PROBE_ERRORS.off.code, HOST_ERRORS.unsupported.code]);

export async function requestRun(
  client: Pick<Client, 'callApi'>,
  { cluster, view }: { readonly cluster: string; readonly view: ClusterView },
  body: RunRequest,
): Promise<ProbeRun> {
  const leader = leaderMember(view);
  if (leader === undefined) throw new Refusal(PROBE_ERRORS.noLeader({ cluster }));
  return callFeature(client, leader, { ...PROBE_API.run, body, budgetMs: RUN_MS });
}

/** Patroni has no probe. */
export function requestStatus(
  client: Pick<Client, 'callApi'>,
  member: Member,
  budgetMs = STATUS_MS,
): Promise<ProbeStatus | 'off'> {
  return callFeature(client, member, { ...PROBE_API.status, budgetMs }).catch((error: unknown) => {
    if (error instanceof Refusal && OFF.has(error.problem.code)) return 'off' as const;
    throw error;
  });
}
