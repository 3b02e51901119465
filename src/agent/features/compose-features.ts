import { standbyMarkerOf } from '../../config/features/backup-commands.ts';
import type { Member } from '../../core/model/cluster.ts';
import type { RuntimeApi } from '../../ports/runtime-api.ts';
import type { Clock } from '../../ports/clock.ts';
import type { Log } from '../../ports/log.ts';
import { reasonOf } from '../../postgres/job-failure.ts';
import type { PostgresOptions } from '../../postgres/options.ts';
import { localPlace } from '../../postgres/sql/sql-places.ts';
import { writeFileIfChanged } from '../../system/write-file.ts';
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
  const markStandby = standbyMarker(place, log);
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
    onCycle() {
      const members = runtimeApi().snapshot()?.lastCluster?.view.members ?? [];
      addresses.note(members, clock.bootMs());
      markStandby(members);
    },
    log,
    clock,
  });
}

/** Writes the marker once, in the background. */
function standbyMarker({ stateDir, runAs: owner }: Place, log: Log): (members: readonly Member[]) => void {
  const path = standbyMarkerOf(stateDir);
  let isMarked = false;
  return (members) => {
    if (isMarked || !members.some(({ data }) => data.role === 'standby_leader')) return;
    isMarked = true;
    writeFileIfChanged({ path, mode: 0o600, owner }, '').catch((error: unknown) =>
      log.log('WARNING', `could not write ${path}: ${reasonOf(error)}`),
    );
  };
}
