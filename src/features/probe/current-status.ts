import { featureSettingsOf } from '../../config/features/feature-settings.ts';
import type { FeatureContext } from '../feature.ts';
import { type ProbeStatus, probeStatus } from './status.ts';

/** For any feature on a member. Undefined while etcd is unreachable. */
export function currentProbeStatus(
  context: Pick<FeatureContext, 'sources' | 'keysOf' | 'cluster'>,
): ProbeStatus | 'off' | undefined {
  if (!context.cluster().isCurrent) return undefined;
  const status = probeStatus(context.keysOf('probe'));
  if (status.prober !== null) return status;
  const decoded = featureSettingsOf(context.sources(), 'probe');
  return 'settings' in decoded && decoded.settings.isEnabled ? status : 'off';
}
