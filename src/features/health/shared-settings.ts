import { featureSettingsOf } from '../../config/features/feature-settings.ts';
import type { FeatureSettings } from '../../config/features/index.ts';
import type { ClusterView } from '../../core/model/cluster.ts';

/** The settings in /config, without any member's overrides. The defaults if they are invalid. */
export function sharedSettings(view: Pick<ClusterView, 'config'> | undefined): FeatureSettings['alerts'] {
  for (const shared of [view?.config.raw ?? {}, {}]) {
    const decoded = featureSettingsOf({ local: {}, shared }, 'alerts');
    if ('settings' in decoded) return decoded.settings;
  }
  throw new Error('the default alert settings are invalid');
}
