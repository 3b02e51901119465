import type { Member } from '../../src/local/cluster/member.ts';
import type { ProductName } from '../../src/local/cluster/product.ts';
import { BenchCluster } from '../cluster.ts';

export interface Running {
  readonly product: ProductName;
  readonly cluster: BenchCluster;
  readonly primary: Member;
}

/** Runs one cluster of each product at once, so that measurements can alternate and a change of load affects all alike. */
export async function sideBySide(
  products: readonly ProductName[],
  measure: (all: readonly Running[]) => Promise<void>,
): Promise<void> {
  const clusters: BenchCluster[] = [];
  try {
    for (const product of products) {
      const cluster = await BenchCluster.prepare({ product, mode: 'on', etcdMembers: 1 });
      clusters.push(cluster);
      cluster.startAll();
    }
    const all: Running[] = [];
    for (const cluster of clusters)
      all.push({ product: cluster.order.product, cluster, primary: await cluster.ready() });
    await measure(all);
  } finally {
    await Promise.all(clusters.map((cluster) => cluster.stop()));
  }
}
