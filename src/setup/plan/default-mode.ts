// The synchronous mode of a cluster whose file states none. A new cluster gets it from its nodes, and later plans repeat that decision.
import type { JsonRecord } from '../../core/basics/json-record.ts';
import { decodeDynamicConfig, type DynamicConfig } from '../../core/settings/dynamic-config.ts';
import type { ClusterSpec } from '../cluster-file/cluster-spec.ts';
import { mapAt } from '../cluster-file/setting-paths.ts';
import { memberConfig, type Observation, ownSystemId } from '../observe/facts.ts';
import { suitsQuorum } from '../render/possible-standbys.ts';

type Mode = DynamicConfig['synchronousMode'];

const MODE = 'synchronous_mode';

export function defaultsToQuorum(spec: ClusterSpec, { hosts, leaving, cluster, wasCreated }: Observation): boolean {
  const seen = [...hosts, ...leaving].map(({ facts }) => facts);
  const members = seen.map((facts) => memberConfig(facts)).filter((member) => member !== undefined);
  const hasData = wasCreated || seen.some((facts) => ownSystemId(facts) !== undefined);
  if (members.length === 0 && !hasData && (spec.rebuild ?? cluster?.config) === undefined) return suitsQuorum(spec);
  const wasStated = seen.some((facts) => facts?.manifest?.dynamicKeys.some((path) => path.join() === MODE));
  const mode = earlierMode(members, cluster?.config);
  // The `off` of a single node counts as stated, so a cluster that grows from one gets the mode of a new one.
  return wasStated ? mode !== 'on' && suitsQuorum(spec) : mode === 'quorum';
}

/** The member files of a rebuilt cluster have no bootstrap section, and those that `--local` wrote may disagree. */
function earlierMode(members: readonly JsonRecord[], running: JsonRecord = {}): Mode {
  const recorded = members.map((member) => mapAt(member, ['bootstrap', 'dcs'])).filter((dcs) => MODE in dcs);
  const [first, second] = new Set(recorded.map(modeOf));
  return first !== undefined && second === undefined ? first : modeOf(running);
}

function modeOf(config: JsonRecord): Mode {
  return decodeDynamicConfig(config).config.synchronousMode;
}
