import { standbyMarkerOf } from '../../config/features/backup-commands.ts';
import { reasonOf } from '../../core/basics/thrown.ts';
import type { Member } from '../../core/model/cluster.ts';
import type { FeatureRequest } from '../../core/model/feature-messages.ts';
import { isUpgradeRun } from '../../core/model/restore.ts';
import type { Snapshot } from '../../core/model/snapshot.ts';
import type { RuntimeApi } from '../../ports/runtime-api.ts';
import type { Clock } from '../../ports/clock.ts';
import type { Log } from '../../ports/log.ts';
import type { PostgresOptions } from '../../postgres/access/base/options.ts';
import { localPlace } from '../../postgres/access/sql/sql-places.ts';
import { readUpgradeFile } from '../../system/upgrade-file.ts';
import { writeFileIfChanged } from '../../system/write-file.ts';
import { featureHostProgram } from '../own-programs.ts';
import type { Place } from '../prepare.ts';
import type { LiveConfig } from '../settings/live-config.ts';
import { FeatureHost } from './feature-host.ts';
import { memberStatusOf } from './member-status.ts';
import { ServerAddresses } from './server-addresses.ts';

const WAKE_MS = 5_000;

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
  const wakeUpgrade = upgradeWaker(clock, dataDir, (request) => features.call(request, WAKE_MS));
  const features: FeatureHost = new FeatureHost({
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
      wakeUpgrade(runtimeApi().snapshot());
    },
    log,
    clock,
  });
  return features;
}

/** The upgrade feature has no settings, so only a request starts it. It then completes or rolls back this member's part. */
function upgradeWaker(clock: Clock, dataDir: string, call: (request: FeatureRequest) => Promise<unknown>) {
  let nextMs = 0;
  // Only the journal shows that an earlier agent may have left the last steps undone. The HA loop reports a file that is damaged.
  let hasJournal = false;
  void readUpgradeFile(dataDir).then(
    (file) => (hasJournal = file?.journal !== undefined),
    () => undefined,
  );
  return (snapshot: Snapshot | undefined): void => {
    if (snapshot === undefined || clock.bootMs() < nextMs || !(hasJournal || concernsUpgrade(snapshot))) return;
    hasJournal = false;
    nextMs = clock.bootMs() + WAKE_MS;
    const request = { feature: 'upgrade', method: 'GET', path: '/status', query: {}, body: {} } as const;
    setImmediate(() => void call({ ...request, isAuthenticated: true, isTls: false }));
  };
}

/** A member without the cluster's data may have missed an upgrade, and then needs other programs for its clone. */
function concernsUpgrade({ observation, lastCluster }: Snapshot): boolean {
  const { data } = observation.postgres;
  if (data.kind === 'unreadable' && data.hold !== undefined) return true;
  const { run, restored } = lastCluster?.view.restore?.value ?? {};
  if (isUpgradeRun(run)) return true;
  return restored?.major !== undefined && (data.kind !== 'cluster' || data.control.systemId !== restored.systemId);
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
