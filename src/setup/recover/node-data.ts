// Reads how far each node's WAL goes, without a server or an agent, and chooses the node to continue from.
import { recordFromJson } from '../../core/layout/fields.ts';
import type { ClusterView, Tags } from '../../core/model/cluster.ts';
import type { JsonRecord } from '../../core/model/json-record.ts';
import { comparePositions, lsnFromText, positionToText, type WalPosition } from '../../core/model/lsn.ts';
import { predatesRestore } from '../../core/model/restore.ts';
import { failoverPriority, isNeverLeader } from '../../core/model/tags.ts';
import { RECOVER_ERRORS } from '../../errors/features/recover.ts';
import { Refusal } from '../../system/refusal.ts';
import { shellQuote } from '../../system/shell-quote.ts';
import { parseSections, sectionsScript } from '../observe/host-facts.ts';
import { stateDirOf } from '../render/layout.ts';

export interface NodeData {
  readonly name: string;
  readonly tags: Tags;
  readonly systemId: string;
  /** Where its last readable record begins. Undefined if it cannot read its checkpoint, or a timeline that it has replayed. */
  readonly position: WalPosition | undefined;
  /** Where that timeline began. Two promotions can have used one number. */
  readonly fork: string;
  readonly wasPrimary: boolean;
  /** The agent's copy of /config. */
  readonly config: JsonRecord | undefined;
}

export type Leader = NodeData & { readonly position: WalPosition };

/** A standby may have a timeline's history file before any of its records, so this tries the timelines from the newest down. */
export function nodeDataScript(dataDir: string, binDir: string): string {
  const wal = String.raw`field() { sed -n "s/^$1: *//p" <<<"$control"; }
    first=$(field "Latest checkpoint's TimeLineID")
    for hex in $(ls pg_wal | sed -nE 's/^([0-9A-F]{8})[0-9A-F]{16}$/\1/p' | sort -ru); do
      timeline=$((16#$hex)); [ $timeline -ge "$first" ] || break
      fork=$(awk '$1 ~ /^[0-9]+$/ {lsn = $2} END {print lsn}' pg_wal/$hex.history 2>/dev/null)
      start=$fork; [ $timeline != "$first" ] || start=$(field 'Latest checkpoint location')
      last=$(${binDir}/pg_waldump -p pg_wal -t $timeline -s "$start" 2>/dev/null | grep -a '^rmgr: ' | tail -n 1)
      if [[ $last =~ lsn:\ ([0-9A-F/]+) ]]; then echo $timeline $BASH_REMATCH $fork; break; fi
    done`;
  const script = `cd ${shellQuote(dataDir)}; [ ! -e ${shellQuote(stateDirOf(dataDir))}/unfinished ] || exit 0
    control=$(${binDir}/pg_controldata .)
    ${sectionsScript({ control: 'echo "$control"', wal, config: 'cat patroni.dynamic.json' })}`;
  return `runuser -u postgres -- bash -euo pipefail -c ${shellQuote(script)}`;
}

/** Undefined for an unfinished clone or rewind. */
export function parseNodeData(output: string, name: string, tags: Tags): NodeData | undefined {
  const section = parseSections(output);
  const field = (label: string) => new RegExp(`^${label}: *(.*)$`, 'm').exec(section('control'))?.[1];
  const [timeline, , last = '', fork = ''] = section('wal').split(' ');
  const [systemId, lsn] = [field('Database system identifier'), lsnFromText(last)];
  if (systemId === undefined) return undefined;
  const isReadable = lsn !== undefined && Number(timeline) >= Number(field("Min recovery ending loc's timeline"));
  return {
    name,
    tags,
    systemId,
    position: isReadable ? { timeline: Number(timeline), lsn } : undefined,
    fork,
    wasPrimary: !/archive recovery|down in recovery/.test(field('Database cluster state') ?? ''),
    config: recordFromJson(section('config')),
  };
}

function notComparable(reason: string): Refusal {
  return new Refusal(RECOVER_ERRORS.notComparable({ reason }));
}

/** The node with the newest timeline and the most WAL. Throws Refusal if that takes a guess, or if it may not lead. */
export function chooseLeader(nodes: readonly NodeData[], view: ClusterView | undefined): Leader {
  const ours = nodes.filter(({ systemId }) => systemId === (view?.initialize.value ?? systemId));
  const ranked = ours
    .filter((node): node is Leader => node.position !== undefined)
    .filter(({ position }) => view === undefined || !predatesRestore(view, position.timeline))
    .toSorted(
      (a, b) =>
        comparePositions(b.position, a.position) ||
        failoverPriority(b.tags) - failoverPriority(a.tags) ||
        Number(b.wasPrimary) - Number(a.wasPrimary),
    );
  const [best] = ranked;
  if (best === undefined) throw new Refusal(RECOVER_ERRORS.noData());
  for (const { name, systemId, position, fork } of ours) {
    if (systemId !== best.systemId) throw notComparable(`${best.name} and ${name} have different system identifiers`);
    if (position === undefined) throw notComparable(`the WAL of ${name} cannot be read`);
    if (position.timeline === best.position.timeline && fork !== '' && best.fork !== '' && fork !== best.fork)
      throw notComparable(`${best.name} and ${name} have different histories of timeline ${position.timeline}`);
  }
  if (isNeverLeader(best.tags)) throw new Refusal(RECOVER_ERRORS.mayNotLead({ name: best.name }));
  return best;
}

/** `absent` names the nodes that are lost or have no data. The lost majority may have changed etcd after the survivor's last update. */
export function lossText(leader: Leader, absent: readonly string[], view: ClusterView | undefined): string {
  if (absent.length === 0) return 'All nodes were compared, and none has newer WAL than the new leader.';
  const risk = `Acknowledged commits that only ${absent.join(' or ')} had are lost.`;
  if (view === undefined) return `${risk} No record is left of which nodes were the primary or synchronous.`;
  const role = survivingRole(absent, view);
  const last = view.last.value;
  if (role !== undefined && leader.position.timeline >= (last?.timeline ?? 0))
    return `The surviving copy of etcd shows that ${role}. If that held until the end, the new leader has every commit that was acknowledged synchronously. The copy is out of date if the survivors were cut off first, and what the other machines committed after that is lost.`;
  const published = last === undefined ? '' : ` ${last.name} last published the position ${positionToText(last)}.`;
  return `${risk} The surviving copy of etcd does not show that a survivor had them all.${published}`;
}

function survivingRole(absent: readonly string[], { term, sync }: ClusterView): string | undefined {
  const primary = term.value?.name;
  if (primary !== undefined && !absent.includes(primary)) return `${primary} was the primary`;
  const voters = sync.value.voters.filter((name) => !absent.includes(name));
  if (voters.length <= sync.value.quorum) return undefined;
  return `${voters.join(' and ')} ${voters.length === 1 ? 'was a synchronous standby' : 'were synchronous standbys'}`;
}
