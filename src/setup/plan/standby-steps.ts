// The stages that keep commits from waiting for a standby that a plan takes away, or that is not there yet.
import type { JsonRecord } from '../../core/basics/json-record.ts';
import { needsStandby } from '../../core/model/alone.ts';
import { isNeverSync } from '../../core/model/sync-tags.ts';
import { decodeDynamicConfig } from '../../core/settings/dynamic-config.ts';
import { mergePatch } from '../../core/settings/merge-patch.ts';
import type { Host } from '../cluster-file/cluster-spec.ts';
import { valueAt, withValue } from '../cluster-file/setting-paths.ts';
import {
  isServing,
  isSynchronousStandby,
  type LeavingHost,
  type MemberState,
  type Observation,
  ownSystemId,
} from '../observe/facts.ts';
import type { Blueprint } from '../render/blueprint.ts';
import { configPatch } from '../render/dynamic-config.ts';
import { REQUIRE_STANDBY } from '../render/possible-standbys.ts';
import type { Action, Stage } from './step.ts';

/**
 * Turns `require_standby` off. It precedes the removals and tags that call for it, so it runs on a node that is a member already,
 * which may be one that leaves.
 */
export function stopRequiringStandby({ cluster, hosts, leaving }: Observation, blueprint: Blueprint): Stage {
  const { config: before = {}, members = [] } = cluster ?? {};
  const isDue = cluster?.config !== undefined && valueAt(configPatch(before, blueprint), REQUIRE_STANDBY) === false;
  const node = [...hosts, ...leaving].find(
    ({ name, facts }) => isDue && ownSystemId(facts) !== undefined && members.some((member) => member.name === name),
  );
  return stageOn(node, { kind: 'editConfig', before, patch: withValue({}, REQUIRE_STANDBY, false) });
}

/** If the last standbys are `gone` before others take their names, commits would wait for the clones. */
export function outlastClones({ cluster, hosts }: Observation, gone: readonly Host[], planned: JsonRecord): Stage {
  const { config } = decodeDynamicConfig(planned);
  const able = (cluster?.members ?? []).filter(
    (member) => isServing(member) && (member.role === 'leader' || !isNeverSync(member.data.tags)),
  );
  const left = able.filter(({ name }) => !gone.some((host) => host.name === name));
  const isDue = needsStandby(config) && !config.synchronousModeStrict && able.length > 1 && left.length === 1;
  return stageOn(
    hosts.find(({ name }) => isDue && name === left[0]?.name),
    { kind: 'continueAlone' },
  );
}

/**
 * Precedes a `patch` that begins to require a standby. A new node may still be catching up then, and with `--local` it may not exist
 * yet. The primary commits alone already, so the permission only lets it go on until a standby is synchronous.
 */
export function bridgeToFirstStandby(
  before: JsonRecord,
  patch: JsonRecord,
  members: readonly MemberState[],
): readonly Action[] {
  const { config } = decodeDynamicConfig(mergePatch(before, patch).value);
  const begins = needsStandby(config) && !needsStandby(decodeDynamicConfig(before).config);
  const canPermit = !config.synchronousModeStrict && config.standbyCluster === undefined;
  return begins && canPermit && !members.some(isSynchronousStandby) ? [{ kind: 'permitAlone' }] : [];
}

function stageOn(node: LeavingHost | undefined, action: Action): Stage {
  const title = 'Let the primary go on without a standby';
  if (node === undefined) return { title, isParallel: false, steps: [] };
  const { facts: _facts, ...host } = node;
  return { title, isParallel: false, steps: [{ ...action, host }] };
}
