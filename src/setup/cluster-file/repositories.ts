// The backup repositories of a cluster file.
import { storageTypesOf } from '../../config/features/backup-repository.ts';
import { type BackupSettings, repositoriesOf } from '../../config/features/backup.ts';
import { featureSettingsOf } from '../../config/features/feature-settings.ts';
import { refuse, type Report } from '../../config/report.ts';
import type { JsonRecord } from '../../core/basics/json-record.ts';
import { mergePatch } from '../../core/settings/merge-patch.ts';
import { MissingSetting, storageConfig } from '../../features/repository/pgbackrest/storage.ts';
import type { ClusterSpec } from './cluster-spec.ts';
import { withSecrets } from './feature-sections.ts';
import { mapAt } from './setting-paths.ts';

/** The settings of each repository, without the values of its secrets. */
export function repositoriesIn({ backup = {} }: ClusterSpec): readonly BackupSettings[] {
  const decoded = featureSettingsOf(
    { local: { kornak: { backup: withSecrets(backup, () => 'secret') } }, shared: {} },
    'backup',
  );
  return 'settings' in decoded ? repositoriesOf(decoded.settings).map(([, settings]) => settings) : [];
}

/** `kornak.backup` as a member's file has it, which includes what `adopt.member` adds. */
export function memberBackup({ backup = {}, adopt }: ClusterSpec, secretOf: (name: string) => string): JsonRecord {
  const { value } = mergePatch(
    withSecrets({ kornak: { backup } }, secretOf),
    withSecrets(adopt?.member ?? {}, secretOf),
  );
  return mapAt(value, ['kornak', 'backup']);
}

/** Advice for a service at which expiry frees no space by default. */
export function lifecycleNotes(spec: ClusterSpec): readonly string[] {
  if (!repositoriesIn(spec).some(({ repository }) => repository.s3.endpoint?.host.endsWith('.backblazeb2.com')))
    return [];
  return [
    'Backblaze B2 keeps deleted files by default, so expired backups go on costing money. Give the bucket a lifecycle rule that deletes earlier versions.',
  ];
}

/** Reports what the members would lack. Files from Kornak 0.3 may leave parts of their one repository to /config or the environment. */
export function checkRepositories(backup: BackupSettings, report: Report): void {
  for (const [, settings] of repositoriesOf(backup)) {
    if (!settings.isFromSecond && storageTypesOf(settings.repository).some((type) => ['path', 's3'].includes(type)))
      continue;
    try {
      storageConfig(settings, '');
    } catch (error) {
      if (!(error instanceof MissingSetting)) throw error;
      const remedy =
        error.setting === 'second.passphrase'
          ? 'add passphrase: {secret: NAME}, or encrypt: false'
          : 'add it; write a secret as {secret: NAME}';
      refuse(report, 'missingKey', { path: ['backup', ...error.setting.split('.')], reason: 'is required', remedy });
    }
  }
}
