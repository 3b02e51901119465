// The virtual IP and the load balancer, for the diagram.
import { readEndpoints } from '../../client/connect/endpoints.ts';
import { callFeature } from '../../client/feature-client.ts';
import { fromDisk } from '../health/facts/from-disk.ts';
import { hasAddress } from '../health/facts/virtual-ip.ts';
import { DASHBOARD_API } from './api.ts';
import type { SharedAddress } from './protocol.ts';
import type { DashboardSource } from './source.ts';
import type { DashboardStatus } from './status.ts';

const ANSWER_MS = 2_000;

/** What setup has configured on this member's host. */
export async function ownAddresses(scope: string): Promise<Pick<DashboardStatus, 'virtual_ip' | 'load_balancer'>> {
  const { virtualIp, loadBalancer } = (await fromDisk('endpoints', () => readEndpoints(scope)))?.proxy ?? {};
  return {
    virtual_ip: virtualIp === undefined ? undefined : { address: virtualIp, is_held: hasAddress(virtualIp) },
    load_balancer: loadBalancer,
  };
}

/** Asks every member, because only a host itself knows whether it has the virtual IP. */
export async function sharedAddresses(source: DashboardSource): Promise<readonly SharedAddress[]> {
  const call = { ...DASHBOARD_API.status, budgetMs: ANSWER_MS };
  const answers = await Promise.all(
    ((await source.read()).view?.members ?? []).map(async (member) => ({
      name: member.name,
      ...(await callFeature(source, member, call).catch(() => undefined)),
    })),
  );
  const balancer = answers.find((each) => each.load_balancer)?.load_balancer;
  const virtualIp = answers.find((each) => each.virtual_ip)?.virtual_ip?.address;
  const holders = answers.filter((each) => each.virtual_ip?.is_held).map(({ name }) => name);
  return [
    ...(balancer === undefined ? [] : [{ kind: 'loadBalancer', address: balancer, holders: [] } as const]),
    ...(virtualIp === undefined ? [] : [{ kind: 'virtualIp', address: virtualIp, holders } as const]),
  ];
}
