// The steps that only a rebuild has.
import type { JsonRecord } from '../../core/basics/json-record.ts';
import type { Hardware } from '../../features/admin/hardware.ts';

export type RebuildAction =
  /** With `mustBeNew`, it fails if etcd knows the cluster. */
  | { readonly kind: 'writeConfig'; readonly config: JsonRecord; readonly mustBeNew: boolean }
  | { readonly kind: 'restoreBackup' }
  /** For a repository without saved settings. */
  | { readonly kind: 'configFromBackup'; readonly hardware: Hardware | undefined };

export const REBUILD_TITLES = {
  writeConfig: () => 'write the dynamic configuration',
  restoreBackup: () => 'restore the backup, replay the WAL, and clone the replicas',
  configFromBackup: () =>
    'apply the dynamic configuration that the backup has, and restart PostgreSQL if it needs that',
};
