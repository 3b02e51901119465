import type { z } from 'zod';
import { featureSettingsOf } from '../../config/features/feature-settings.ts';
import type { FeatureContext, FeatureKeys } from '../feature.ts';
import { withOpenGap, withWholeOutages } from './history.ts';
import { HISTORY, observedUntil, type ProbeHistory, type ProbeStatus, STORED_STATE } from './status.ts';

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

/** Without the history. Reads only memory. */
export function probeStatus(keys: Pick<FeatureKeys, 'get'>): ProbeStatus {
  const holder = keys.get('prober')?.value['member'];
  const state = decodeState(keys.get('state')?.value);
  if (typeof holder !== 'string') return { prober: null, endpoints: [] };
  return { prober: holder, endpoints: state?.endpoints ?? [], commit_failure: state?.commit_failure };
}

/** The stored history, up to now. `probedUntilMs` is the time until which this member knows that a prober ran. */
export function reportedHistory(
  keys: Pick<FeatureKeys, 'get'>,
  probedUntilMs: number,
  nowMs: number,
): ProbeHistory | undefined {
  const state = decodeState(keys.get('state')?.value);
  const history = HISTORY.safeParse(keys.get('history')?.value).data;
  if (state === undefined || history === undefined) return undefined;
  const isObserved = keys.get('prober') !== undefined && state.unobserved_since === undefined;
  return withWholeOutages(isObserved ? history : withOpenGap(history, observedUntil(state, probedUntilMs), nowMs));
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
