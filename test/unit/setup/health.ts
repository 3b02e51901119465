// The facts for the verdict on planned work, from the fixtures' cluster.
import { memberStatusFrom } from '../../../src/client/members/status.ts';
import type { Observation } from '../../../src/setup/observe/facts.ts';
import type { Health } from '../../../src/setup/update/host-verdict.ts';

/** Every member answers, and says what its key says. n1 is the primary. */
export function healthOf({ etcd, cluster, hosts }: Observation, synchronous: readonly string[] = ['n2']): Health {
  const rows = cluster?.members ?? [];
  const replication = rows.map(({ name, data }) => ({ application_name: name, state: data.replicationState }));
  const members = rows.map(({ name, role, data }) => ({
    name,
    data,
    role: synchronous.includes(name) ? ('sync_standby' as const) : role,
    status: memberStatusFrom({
      state: data.state,
      tags: data.tags,
      ...(role === 'leader' ? { role: 'primary', replication } : { role: 'replica' }),
    }),
  }));
  const routed = hosts.map(({ name }) => name);
  return { etcd, members, routed, config: cluster?.config, primary: { standbyNames: '' }, behind: [], findings: [] };
}
