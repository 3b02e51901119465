// What a member goes by while /config is invalid (docs/operate/configuration.md#a-rejected-configuration).
import { HA_ERRORS } from '../../../errors/ha.ts';
import type { ClusterView } from '../../model/cluster.ts';
import { type Memory, revised } from '../../model/memory.ts';
import type { RejectedConfig } from '../../model/memory/settings.ts';
import type { Observation } from '../../model/observation.ts';
import { known } from '../../model/seen.ts';
import { withPreviousPolicy } from '../../settings/cross-site-policy.ts';
import { decodeDynamicConfig, type DynamicConfig } from '../../settings/dynamic-config.ts';
import type { Noted } from './note-ended.ts';

/** I2: /sync shows that commits wait for standbys, and only a valid /config may end that. */
function synchronousSettings(stated: DynamicConfig, { config, sync }: ClusterView): Partial<DynamicConfig> {
  const shownMode = sync.value.quorum > 0 ? 'quorum' : 'on';
  return {
    synchronousMode: stated.synchronousMode === 'off' ? shownMode : stated.synchronousMode,
    synchronousModeStrict: stated.synchronousModeStrict || config.raw === undefined,
    synchronousNodeCount: stated.synchronousNodeCount,
    requireStandby: stated.requireStandby,
    managesStandbySlots: stated.managesStandbySlots,
  };
}

/** With the defaults, the member would drop the permanent slots. */
function slotSettings(stated: DynamicConfig): Partial<DynamicConfig> {
  const { useSlots, permanentSlots, ignoreSlots, carryLogicalSlots } = stated;
  return { useSlots, permanentSlots, ignoreSlots, carryLogicalSlots };
}

function rejectedNow({ lastConfig }: Memory, { self }: Observation, view: ClusterView): RejectedConfig | undefined {
  const { value, raw, revision } = view.config;
  if (value !== undefined || revision === 0) return undefined;
  const own = lastConfig ?? decodeDynamicConfig(self.initialConfig).config;
  const stated = decodeDynamicConfig(raw).config;
  const hasAccepted = lastConfig !== undefined || self.hasKeptConfig === true;
  const isSynchronous = view.sync.value.leader !== undefined && own.standbyCluster === undefined;
  // "kornakctl edit-config" cannot correct a key that is not a JSON object, so the cluster would stay without a leader.
  const barsLock = !hasAccepted && raw !== undefined;
  return {
    barsLock,
    inEffect: {
      ...own,
      ...(barsLock && slotSettings(stated)),
      ...(isSynchronous && (!hasAccepted || own.synchronousMode === 'off') && synchronousSettings(stated, view)),
    },
  };
}

function lastValid({ lastConfig }: Memory, { self }: Observation, { config }: ClusterView): DynamicConfig | undefined {
  if (config.value === undefined) return lastConfig;
  const previous = lastConfig ?? (self.hasKeptConfig ? decodeDynamicConfig(self.initialConfig).config : undefined);
  return withPreviousPolicy(config.value, previous);
}

/** The finding lasts through an outage of etcd. */
export function noteConfig(mem: Memory, obs: Observation): Noted {
  const view = known(obs.cluster);
  if (view === undefined) return { memory: mem, events: [] };
  const rejectedConfig = rejectedNow(mem, obs, view);
  const memory = revised(mem, { lastConfig: lastValid(mem, obs, view), rejectedConfig });
  if (rejectedConfig?.barsLock !== true || mem.rejectedConfig?.barsLock === true) return { memory, events: [] };
  const problem = HA_ERRORS.noAcceptedConfig();
  return { memory, events: [{ kind: 'health.changed', text: problem.message, level: 'ERROR', problem, evidence: {} }] };
}
