import type { Self } from '../../core/model/observation.ts';
import { contractVersion } from '../member-version.ts';
import type { LiveConfig, Outcome } from './live-config.ts';
import type { SettingsGate } from './settings-gate.ts';
import { viewOf } from './view-of.ts';

/** Who the core is told that this agent is, as the configuration has it at that moment. */
export function selfOf(
  live: LiveConfig,
  gate: SettingsGate,
  found: Pick<Self, 'initialConfig' | 'unmanagedPid'>,
): Self {
  return viewOf(
    () => [live.outcome, gate.told],
    () => ({ ...configured(live.outcome), ...gate.told, ...found }),
  );
}

function configured(outcome: Outcome) {
  const { name, scope, postgresql, restapi, bootstrap, tags, watchdog } = outcome.config;
  const { proxyUrl, listenAddresses, port, startTimeoutMs, replicaMethods } = postgresql;
  return {
    name,
    scope,
    apiUrl: restapi.apiUrl,
    proxyUrl,
    version: contractVersion,
    tags,
    mayBootstrap: bootstrap !== undefined,
    hasCustomBootstrap: bootstrap?.method !== undefined,
    watchdog: { mode: watchdog.mode, safetyMarginS: watchdog.safetyMarginS },
    listen: { listenAddresses, port },
    startTimeoutMs,
    hasPrePromote: postgresql.prePromote !== undefined,
    hasBeforeStop: postgresql.beforeStop !== undefined,
    restoresAlone: replicaMethods.some((method) => method !== 'basebackup' && method.needsNoLeader),
    overrides: overridesOf(outcome),
  };
}

/** No lines rather than none said: the core would take those of /config, which may be untried. */
function overridesOf({ config: { postgresql, kornak }, sharedParameters: parameters }: Outcome): Self['overrides'] {
  const {
    usePgRewind,
    pgHba = [],
    pgIdent = [],
    removeDataDirectoryOnRewindFailure,
    removeDataDirectoryOnDivergedTimelines,
  } = postgresql;
  const { leaderTtlMs, healthTimeoutMs, divergence } = kornak;
  const removal = { removeDataDirectoryOnRewindFailure, removeDataDirectoryOnDivergedTimelines };
  return { usePgRewind, parameters, pgHba, pgIdent, ...removal, leaderTtlMs, healthTimeoutMs, divergence };
}
