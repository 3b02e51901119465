import type { z } from 'zod';
import { featureSettingsOf } from '../../config/features/feature-settings.ts';
import type { FeatureContext, FeatureKeys } from '../feature.ts';
import { withGap } from './history.ts';
import { HISTORY, type ProbeStatus, STORED_STATE } from './status.ts';

/** The alerts ask every two seconds, and the keys rarely change. */
function cachedDecoder<Value>(schema: z.ZodType<Value>): (stored: unknown) => Value | undefined {
  let last: { readonly text: string; readonly value: Value | undefined } | undefined;
  return (stored) => {
    const text = JSON.stringify(stored ?? null);
    if (last?.text !== text) last = { text, value: schema.safeParse(stored).data };
    return last.value;
  };
}

const decodeState = cachedDecoder(STORED_STATE);
const decodeHistory = cachedDecoder(HISTORY);

/** Reads only memory. */
export function probeStatus(keys: Pick<FeatureKeys, 'get'>, nowMs = Date.now()): ProbeStatus {
  const holder = keys.get('prober')?.value['member'];
  const state = decodeState(keys.get('state')?.value);
  const history = decodeHistory(keys.get('history')?.value);
  if (state === undefined) return { prober: typeof holder === 'string' ? holder : null, endpoints: [] };
  if (typeof holder === 'string')
    return { prober: holder, endpoints: state.endpoints, commit_failure: state.commit_failure, history };
  return { prober: null, endpoints: [], history: history && withGap(history, Date.parse(state.written_at), nowMs) };
}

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
