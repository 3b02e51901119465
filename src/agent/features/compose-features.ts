import type { RuntimeApi } from '../../ports/runtime-api.ts';
import type { Clock } from '../../ports/clock.ts';
import type { Log } from '../../ports/log.ts';
import type { PostgresOptions } from '../../postgres/options.ts';
import { localPlace } from '../../postgres/sql/sql-places.ts';
import { featureHostProgram } from '../own-programs.ts';
import type { Place } from '../prepare.ts';
import type { LiveConfig } from '../settings/live-config.ts';
import { FeatureHost } from './feature-host.ts';
import { memberStatusOf } from './member-status.ts';
import { ServerAddresses } from './server-addresses.ts';

export interface FeatureParts {
  readonly live: LiveConfig;
  readonly place: Place;
  readonly configPaths: readonly string[];
  readonly postgres: PostgresOptions;
  readonly clock: Clock;
  readonly log: Log;
}

/** Connects the feature host to the agent. The host process starts after the first HA cycle, and only if it is needed. */
export function composeFeatures(
  { live, place, configPaths, postgres, clock, log }: FeatureParts,
  runtimeApi: () => RuntimeApi,
): FeatureHost {
  const { dataDir, stateDir, binDir, runAs } = place;
  const addresses = new ServerAddresses();
  return new FeatureHost({
    program: featureHostProgram,
    labels: { scope: live.now.scope, name: live.now.name },
    setup: () => ({
      local: live.outcome.document.map,
      shared: live.outcome.shared,
      configPaths,
      dataDir,
      stateDir,
      binDir,
      runAs,
    }),
    state() {
      const snapshot = runtimeApi().snapshot();
      const { host, port } = localPlace(postgres);
      const status = snapshot && { ...memberStatusOf(snapshot, clock.bootMs()), connUrls: addresses.connUrls() };
      return { status, server: { host, port } };
    },
    onReload: () => runtimeApi().reload(),
    onCycle: () => addresses.note(runtimeApi().snapshot()?.lastCluster?.view.members ?? [], clock.bootMs()),
    log,
    clock,
  });
}
