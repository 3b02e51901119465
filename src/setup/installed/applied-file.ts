// The cluster file that the hosts were last given.
import { yamlLines } from '../../config/yaml/yaml-text.ts';
import { Refusal } from '../../system/refusal.ts';
import type { ClusterSpec } from '../cluster-file/cluster-spec.ts';
import { SCHEMA_LINE } from '../cluster-file/sample-file.ts';
import { decodeClusterText } from '../cluster-file/read-cluster-file.ts';
import { withImpliedProtection } from '../credentials/implied-protection.ts';
import { type LeavingHost, type LiveCluster, type Observation, type ObservedHost, ownFile } from '../observe/facts.ts';
import { PATHS } from '../render/layout.ts';
import { reconstructFile } from './reconstruct.ts';

export interface AppliedFile {
  readonly text: string;
  /** The hosts do not keep the file itself. */
  readonly isReconstructed: boolean;
  readonly appliedAt?: string | undefined;
}

/** `unknown` if this version cannot read or reconstruct it. */
export type Applied = (AppliedFile & { readonly spec: ClusterSpec }) | 'unknown' | undefined;

const RECONSTRUCTED = `${SCHEMA_LINE}
# Reconstructed from the hosts by "kornakctl setup init --from".`;

/** The newest file that the hosts keep. The nodes differ after an interrupted apply. */
export function keptFile(hosts: readonly LeavingHost[]): Omit<AppliedFile, 'isReconstructed'> | undefined {
  return hosts
    .map(({ facts }) => ({ text: ownFile(facts, PATHS.clusterFile) ?? '', appliedAt: facts?.appliedAt ?? '' }))
    .filter(({ text }) => text !== '')
    .toSorted((a, b) => b.appliedAt.localeCompare(a.appliedAt))[0];
}

/** The kept file, or else a reconstruction, to which `ssh` is added. Throws Refusal. */
export function appliedFile(
  hosts: readonly ObservedHost[],
  cluster: LiveCluster | undefined,
  ssh?: { readonly user: string },
): AppliedFile | undefined {
  const kept = keptFile(hosts);
  if (kept !== undefined) return { ...kept, isReconstructed: false };
  const file = reconstructFile(hosts, cluster);
  return file && { text: `${RECONSTRUCTED}\n${yamlLines({ ...file, ssh })}\n`, isReconstructed: true };
}

/** For a comparison with `text`. A node that already has it counts only if all do. */
export function appliedBefore({ hosts, leaving, cluster }: Observation, text: string | undefined): Applied {
  const all = [...hosts, ...leaving].flatMap((host) => (host.facts ? [{ ...host, facts: host.facts }] : []));
  const behind = all.filter(({ facts }) => (ownFile(facts, PATHS.clusterFile) ?? text) !== text);
  try {
    const file = appliedFile(behind.length > 0 ? behind : all, cluster);
    return file && { ...file, spec: withImpliedProtection(decodeClusterText(file.text, PATHS.clusterFile), all) };
  } catch (error) {
    if (error instanceof Refusal) return 'unknown';
    throw error;
  }
}
