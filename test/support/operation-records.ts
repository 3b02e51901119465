import type { OperationRecord } from '../../src/core/operations/record.ts';
import type { TestCluster } from './kornak-cluster.ts';

/** As `kornakctl operations` lists them, newest first. */
export async function recordsOf(place: Pick<TestCluster, 'ctl'>, kind: string): Promise<readonly OperationRecord[]> {
  const { stdout } = await place.ctl('operations', '--format', 'json');
  return (JSON.parse(stdout) as OperationRecord[]).filter((record) => record.kind === kind);
}
