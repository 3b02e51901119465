// For a member that switches between Patroni and Kornak. For a fixed one, use the `product` option of the cluster.
import { patroniSettings } from '../../lab/cluster/member-config.ts';
import { PATRONI as product } from '../../src/local/cluster/product.ts';
import type { TestMember } from './kornak-cluster.ts';

export { PATRONI_PROGRAM as PATRONI } from '../../src/local/cluster/product.ts';
export const { agent: patroniCommand, missing: patroniMissing } = product;

export async function fitForPatroni(member: TestMember): Promise<void> {
  await member.edit({ postgresql: { ...patroniSettings(member.dir), bin_name: null } });
}
