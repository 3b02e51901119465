import type { Self } from '../../core/model/observation.ts';
import { decodeDynamicConfig, type DynamicConfig } from '../../core/settings/dynamic-config.ts';
import { contractVersion, ownVersion } from '../member-version.ts';
import type { LiveConfig, Outcome } from './live-config.ts';
import type { SettingsGate } from './settings-gate.ts';
import { viewOf } from './view-of.ts';

/** The core's view of this member. It always reflects the current configuration. */
export function selfOf(
  live: LiveConfig,
  gate: SettingsGate,
  found: Pick<Self, 'initialConfig' | 'hasKeptConfig' | 'unmanagedPid' | 'isFromPatroni'>,
  features: { readonly failure: string | undefined },
): Self {
  // Read once, because an update replaces the package's files while this agent still runs.
  const release = ownVersion();
  return viewOf(
    () => [live.outcome, gate.published, features.failure, live.loginFingerprint],
    () => ({
      ...configured(live.outcome),
      ...gate.published,
      ...found,
      release,
      featureHostFailure: features.failure,
      loginFingerprint: live.loginFingerprint,
    }),
  );
}

function configured(outcome: Outcome) {
  const { name, scope, site, postgresql, restapi, bootstrap, tags, watchdog } = outcome.config;
  const { proxyUrl, listenAddresses, port, startTimeoutMs, replicaMethods } = postgresql;
  return {
    name,
    scope,
    site,
    apiUrl: restapi.apiUrl,
    proxyUrl,
    version: contractVersion,
    tags,
    mayBootstrap: bootstrap !== undefined,
    hasCustomBootstrap: bootstrap?.method !== undefined,
    leavesSynchronousMode: leavesSynchronousMode(outcome.config),
    watchdog: { mode: watchdog.mode, safetyMarginS: watchdog.safetyMarginS },
    listen: { listenAddresses, port },
    startTimeoutMs,
    hasPrePromote: postgresql.prePromote !== undefined,
    hasBeforeStop: postgresql.beforeStop !== undefined,
    restoresAlone: replicaMethods.some((method) => method !== 'basebackup' && method.needsNoLeader),
    overrides: overridesOf(outcome),
  };
}

/** Synchronous mode would replace a `synchronous_standby_names` that the user has chosen. */
function leavesSynchronousMode({ kornak, postgresql, bootstrap }: Outcome['config']): boolean {
  const names = Object.keys({
    ...bootstrap?.dynamic.parameters,
    ...postgresql.parameters,
    ...postgresql.byRole.primary.parameters,
  });
  return !kornak.isSynchronousByDefault || names.some((name) => name.toLowerCase() === 'synchronous_standby_names');
}

/** Missing pg_hba and pg_ident lines become empty lists. Otherwise the core would use those in /config, which may be untested. */
function overridesOf({ config, sharedParameters: parameters, document, shared }: Outcome): Self['overrides'] {
  const { postgresql, kornak } = config;
  const { usePgRewind, removeDataDirectoryOnRewindFailure, removeDataDirectoryOnDivergedTimelines } = postgresql;
  // Where a misspelled key is ignored, the lines in /config apply. The adapter decides, because that depends on the data directory.
  const sourceOf = (file: string): Pick<DynamicConfig, 'pgHba' | 'pgIdent'> =>
    document.misspelledFiles?.includes(file) === true ? decodeDynamicConfig(shared).config : postgresql;
  const { pgHba = [] } = sourceOf('pg_hba.conf');
  const { pgIdent = [] } = sourceOf('pg_ident.conf');
  const { leaderTtlMs, healthTimeoutMs, lastLeaderWaitMs, divergence, standbyApplicationName } = kornak;
  const timers = { leaderTtlMs, healthTimeoutMs, lastLeaderWaitMs };
  const removal = { removeDataDirectoryOnRewindFailure, removeDataDirectoryOnDivergedTimelines };
  return { usePgRewind, parameters, pgHba, pgIdent, ...removal, ...timers, divergence, standbyApplicationName };
}
