// What a plan says about alerts that no channel takes.
import { takesOnlyCritical } from '../../config/features/alerts.ts';
import { featureSettingsOf } from '../../config/features/feature-settings.ts';
import type { ClusterSpec } from '../cluster-file/cluster-spec.ts';
import { withExampleSecrets } from '../cluster-file/feature-sections.ts';

/** The risk and its remedy, or nothing. */
export function unsentWarnings({ alerts = {} }: ClusterSpec): readonly (readonly [risk: string, remedy: string])[] {
  const decoded = featureSettingsOf(
    { local: { kornak: { alerts: withExampleSecrets(alerts) } }, shared: {} },
    'alerts',
  );
  if (!('settings' in decoded && takesOnlyCritical(decoded.settings))) return [];
  return [
    [
      'No alert channel takes warnings, so a lost machine, a filling disk or a failed drill notifies nobody.',
      'Set "min_severity: warning" on an item of alerts.channels in the cluster file, or add a channel for warnings.',
    ],
  ];
}
