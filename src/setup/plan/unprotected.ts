// What the cluster is not protected against once a plan is applied. `setup apply` ends with it.
import { canTakeOver } from '../../client/members/roles.ts';
import { hasRepository } from '../../config/features/backup.ts';
import { featureSettingsOf } from '../../config/features/feature-settings.ts';
import type { JsonRecord } from '../../core/basics/json-record.ts';
import { decodeDynamicConfig, type DynamicConfig } from '../../core/settings/dynamic-config.ts';
import { mergePatch } from '../../core/settings/merge-patch.ts';
import { type ClusterSpec, hostsWith } from '../cluster-file/cluster-spec.ts';
import { repositoriesIn } from '../cluster-file/repositories.ts';
import { initialConfig } from '../render/dynamic-config.ts';
import { unsentWarnings } from './alert-notes.ts';
import type { PlanInput } from './make-plan.ts';
import type { Plan } from './step.ts';

type Input = Pick<PlanInput, 'base' | 'observation'>;
type Gap = readonly [risk: string, remedy: string];

export const UNPROTECTED = 'Still unprotected:';

/** `ctl` is how the user runs kornakctl for this cluster. */
export function unprotectedLines(plan: Pick<Plan, 'stages'>, input: Input, ctl: string): readonly string[] {
  const { spec } = input.base;
  if (spec.rebuild?.isRehearsal === true) return [];
  const config = configAfter(plan, input);
  const isNew = input.observation.cluster === undefined && spec.rebuild === undefined;
  const isUntested = input.observation.cluster?.hasTestedRestore !== true && spec.rebuild === undefined;
  const gaps = [
    ...backupGaps(spec, config, isUntested, ctl),
    ...dumpGaps(spec, config),
    ...failoverGaps(spec, decodeDynamicConfig(config).config),
    ...alertGaps(spec, isNew, ctl),
    ...firewallGaps(spec),
  ];
  if (gaps.length === 0) return ['', 'Failover, backups, alerts and the firewall are set up.'];
  return ['', UNPROTECTED, ...gaps.flatMap(([risk, remedy]) => [`  - ${risk}`, `    ${remedy}`])];
}

export function configAfter({ stages }: Pick<Plan, 'stages'>, { base, observation }: Input): JsonRecord {
  let config = observation.cluster?.config ?? initialConfig(base);
  for (const step of stages.flatMap(({ steps }) => steps)) {
    if (step.kind === 'writeConfig') config = step.config;
    if (step.kind === 'editConfig') config = mergePatch(config, step.patch).value;
  }
  return config;
}

function* backupGaps(spec: ClusterSpec, config: JsonRecord, isUntested: boolean, ctl: string): Generator<Gap> {
  const shared = featureSettingsOf({ local: {}, shared: config }, 'backup');
  if (repositoriesIn(spec).length === 0 && !('settings' in shared && hasRepository(shared.settings)))
    yield [
      'Kornak takes no backups, so it cannot bring back deleted or damaged data.',
      'Add a backup section to the cluster file.',
    ];
  else if (isUntested)
    yield ['No restore has been tested yet.', `Run "${ctl} backup create", and then "${ctl} backup drill".`];
}

/** Without encrypted backups, nobody expects the dumps to be. */
function* dumpGaps(spec: ClusterSpec, config: JsonRecord): Generator<Gap> {
  const dump = featureSettingsOf({ local: {}, shared: config }, 'dump');
  const path = 'settings' in dump ? dump.settings.path : undefined;
  if (path !== undefined && repositoriesIn(spec).some(({ passphrase }) => passphrase !== undefined))
    yield [
      `Unlike the backups, the dumps in ${path} are not encrypted, so whoever can read that storage has the data.`,
      'Keep kornak.dump.path on encrypted storage that only the nodes can read.',
    ];
}

function* failoverGaps({ hosts }: ClusterSpec, config: DynamicConfig): Generator<Gap> {
  if (hostsWith('database', hosts).filter((node) => canTakeOver(node, config)).length < 2) {
    yield ["If the primary's machine fails, no other can take over.", 'Add nodes that may be promoted.'];
    return;
  }
  if (config.synchronousMode === 'off')
    yield ['A failover can lose the latest commits.', 'Set postgresql.synchronous_mode to on.'];
  if (hostsWith('etcd', hosts).length === 1)
    yield ['While the only etcd host is down, there is no failover.', 'List three hosts in etcd.hosts.'];
  if (hostsWith('proxy', hosts).length === 1)
    yield ['While the only proxy host is down, its clients cannot connect.', 'Add a host to proxy.hosts.'];
}

function* alertGaps(spec: ClusterSpec, isNew: boolean, ctl: string): Generator<Gap> {
  const { alerts = {} } = spec;
  const { channels, enabled } = alerts;
  if (enabled === false || !Array.isArray(channels) || channels.length === 0) {
    yield [
      'Kornak notifies nobody of a failure.',
      'Add alerts.channels to the cluster file, and leave alerts enabled.',
    ];
    return;
  }
  yield* unsentWarnings(spec);
  if (isNew) yield ['No alert channel has been tested yet.', `Run "${ctl} alerts test".`];
  if (!alerts['heartbeat_url'])
    yield [
      'If all machines fail at once, none is left to send an alert.',
      'Set alerts.heartbeat_url to a service that warns you when the requests stop.',
    ];
}

function* firewallGaps({ firewall }: ClusterSpec): Generator<Gap> {
  if (firewall === undefined)
    yield [
      "Kornak's firewall is off, so any host that reaches the machines can read the cluster's status.",
      'Unless you have your own, add "firewall: { admins: [YOUR_ADDRESS] }" to the cluster file.',
    ];
}
