// Decides whether a dump was taken in this cluster. There, a role that is missing was dropped on purpose. Pure.
import type { Dump } from './status.ts';

export interface ClusterIdentity {
  /** The current system identifier, and those from before major upgrades. */
  readonly systemIds: readonly string[];
  readonly verifiers: readonly (string | null)[];
}

/** `script` has the dump's roles. In doubt, the dump counts as this cluster's, because that revives nobody. */
export function isOwnDump(
  { system_id: systemId, started_at: startedAt }: Pick<Dump, 'system_id' | 'started_at'>,
  script: string,
  { systemIds, verifiers }: ClusterIdentity,
): boolean {
  // A SCRAM verifier has a random salt. It survives an upgrade of which etcd has no record.
  if (verifiers.some((verifier) => verifier?.startsWith('SCRAM-') === true && script.includes(verifier))) return true;
  if (systemId !== undefined) return systemIds.includes(systemId);
  return !systemIds.every((id) => initializedAtMs(id) > Date.parse(startedAt));
}

/** initdb puts the time in seconds into the upper half of a system identifier. */
function initializedAtMs(systemId: string): number {
  return Math.floor(Number(systemId) / 2 ** 32) * 1000;
}
