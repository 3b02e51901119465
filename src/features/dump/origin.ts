// Decides whether a dump was taken in this cluster. There, a role that is missing was dropped on purpose. Pure.
import { PROBE_NAME } from '../../config/features/probe.ts';
import type { Role } from '../admin/roles/catalog.ts';
import type { Dump } from './status.ts';

export interface ClusterIdentity {
  /** The current system identifier, and those from before major upgrades. */
  readonly systemIds: readonly string[];
  readonly roles: readonly Pick<Role, 'oid' | 'name' | 'verifier'>[];
  /** Whether no user has a table yet. */
  readonly isEmpty: boolean;
}

/** Of the superuser that initdb creates. */
export const SUPERUSER_OID = '10';

/**
 * `script` has the dump's roles. In doubt, the dump counts as this cluster's, because that revives nobody.
 *
 * A SCRAM verifier has a random salt, and survives an upgrade of which etcd has no record. But `--roles` copies verifiers too, except
 * those of the roles that both clusters have.
 */
export function isOwnDump(
  { system_id: systemId, started_at: startedAt }: Pick<Dump, 'system_id' | 'started_at'>,
  script: string,
  { systemIds, roles, isEmpty }: ClusterIdentity,
): boolean {
  const shared = roles.filter(({ verifier }) => verifier !== null && script.includes(verifier));
  const salted = shared.filter(({ verifier }) => verifier?.startsWith('SCRAM-'));
  const isLater = (id: string): boolean => initializedAtMs(id) > Date.parse(startedAt);
  if (salted.some(({ oid }) => oid === SUPERUSER_OID || systemIds.some(isLater))) return true;
  if (systemId !== undefined) return systemIds.includes(systemId);
  if (systemIds.every(isLater)) return false;
  // Replacing the cluster's secrets leaves the probe's password alone.
  const probe = roles.find(({ name }) => name === PROBE_NAME);
  if (probe !== undefined && script.includes(`CREATE ROLE ${PROBE_NAME};`)) return shared.includes(probe);
  return shared.length > 0 || !isEmpty;
}

/** initdb puts the time in seconds into the upper half of a system identifier. */
function initializedAtMs(systemId: string): number {
  return Math.floor(Number(systemId) / 2 ** 32) * 1000;
}
