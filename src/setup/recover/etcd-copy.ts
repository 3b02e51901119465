// Reads and rebuilds etcd's data without a quorum.
import { z } from 'zod';
import { decodeCluster } from '../../core/layout/decode-cluster.ts';
import type { Keys } from '../../core/layout/keys.ts';
import type { ClusterView } from '../../core/model/cluster.ts';
import { keyValueFrom } from '../../store/answers.ts';
import type { Host } from '../cluster-file/cluster-spec.ts';
import { PATHS, peerUrl } from '../render/layout.ts';
import { jsonOf } from '../observe/live-cluster.ts';
import { script } from '../remote/script.ts';

const SCRATCH_S = 600;
export const ETCD_COPY_MS = SCRATCH_S * 1000;

const RANGE = z.object({ header: z.object({ revision: z.number() }), kvs: z.array(z.looseObject({})) });

export interface Rebuild {
  readonly id: string;
  readonly host: Host;
  /** False starts without any key. */
  readonly keepsKeys: boolean;
  readonly deletedPrefixes: readonly string[];
  readonly puts: Readonly<Record<string, string>>;
}

/** Prints nothing if the data is missing or damaged. */
export function readCopyScript({ prefix }: Keys, dataDir: string = PATHS.etcdData): string {
  return script('recover/etcd-copy.sh', dataDir, SCRATCH_S, 'print_keys', prefix);
}

/** Undefined unless the copy knows the cluster. */
export function parseCopy(output: string, keys: Keys): ClusterView | undefined {
  const range = RANGE.safeParse(jsonOf(output)).data;
  if (range === undefined) return undefined;
  // Unlike the gateway, etcdctl prints a lease as a number.
  const stored = range.kvs.flatMap((kv) => keyValueFrom({ ...kv, lease: undefined }) ?? []);
  const view = decodeCluster(stored, range.header.revision, keys);
  return view.term.value === undefined ? undefined : view;
}

export function keptPath(path: string, id: string): string {
  return `${path}.before-recovery-${id}`;
}

/** etcd must be stopped. */
export function rebuildScript(rebuild: Rebuild, dataDir: string = PATHS.etcdData): string {
  const { id, host, keepsKeys, deletedPrefixes, puts } = rebuild;
  const member = [host.name, peerUrl(host.address), `recovery-${id}`];
  const changes = [...Object.entries(puts).flat(), '--', ...deletedPrefixes];
  const args = [keepsKeys ? 'copy' : 'empty', keptPath(dataDir, id), ...member, ...changes];
  return script('recover/etcd-copy.sh', dataDir, SCRATCH_S, 'rebuild', ...args);
}
