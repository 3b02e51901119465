// Decides the steps of a recovery. It does no I/O.
import {
  type Candidate,
  chooseLeader,
  lostPosition,
  possibleLoss,
  provenLoss,
  type Survivor,
} from '../../core/explain/survivors.ts';
import { oneCopyNote } from '../../core/explain/without-standby.ts';
import { permitAlone } from '../../core/layout/alone-key.ts';
import { compactJson } from '../../core/layout/compact-json.ts';
import { encodeTerm } from '../../core/layout/own-keys.ts';
import { encodeSync } from '../../core/layout/sync-key.ts';
import type { ClusterView } from '../../core/model/cluster.ts';
import { isRecord, type JsonRecord } from '../../core/basics/json-record.ts';
import { lsnToText, positionToText } from '../../core/model/lsn.ts';
import { type RestoreRun, unfinishedRestore } from '../../core/model/restore.ts';
import { flagOf } from '../../core/model/tags.ts';
import { decodeDynamicConfig } from '../../core/settings/dynamic-config.ts';
import { highestTimelineIn } from '../../core/stop/writes.ts';
import { RECOVER_ERRORS } from '../../errors/features/recover.ts';
import { Refusal } from '../../system/refusal.ts';
import { hostsWith } from '../cluster-file/cluster-spec.ts';
import type { Stage, Step } from '../plan/step.ts';
import { PATHS, UNITS } from '../render/layout.ts';
import { recordedHosts } from '../render/manifest.ts';
import { ETCD_COPY_MS, keptPath, type Rebuild, rebuildScript } from './etcd-copy.ts';
import { fenceStep, markerKey, namesOf, recordScript } from './fence.ts';
import type { RecoveryRecord } from '../observe/recovery-record.ts';
import { forgetSteps, startSteps, stopStep } from './host-steps.ts';
import type { NodeData } from './on-node.ts';
import type { EtcdCopy, Hosts } from './survey.ts';

export interface Survey extends Hosts {
  readonly copies: readonly EtcdCopy[];
  readonly nodes: readonly (Survivor & NodeData)[];
}

export interface RecoveryPlan {
  readonly leader: Candidate;
  /** One line for each surviving node. */
  readonly positions: readonly string[];
  readonly loss: string;
  readonly isLossProven: boolean;
  /** After this stage no WAL can change, and the nodes are compared again. */
  readonly stop: Stage;
  readonly restart: readonly Stage[];
  readonly notes: readonly string[];
}

/** Throws Refusal if the survivors cannot continue. */
export function planRecovery(survey: Survey, id: string): RecoveryPlan {
  const { survivors, copies, nodes, keys } = survey;
  const [seed] = copies.toSorted((a, b) => (b.view?.revision ?? 0) - (a.view?.revision ?? 0));
  if (seed === undefined) throw new Refusal(RECOVER_ERRORS.noEtcdHost());
  const { host, view } = seed;
  const leader = chooseLeader(nodes, view);
  if ('code' in leader) throw new Refusal(leader);
  const record = recordOf(survey, leader, view, id);
  const config = view?.config.raw ?? nodes.find(({ name }) => name === leader.name)?.config;
  const operation = stoppingOperation(view);
  const election = operation === undefined ? electionKeys(survey, leader, view, config) : undefined;
  const rebuild: Rebuild = {
    id,
    host,
    keepsKeys: view !== undefined,
    deletedPrefixes: [keys.failsafe, keys.failover, keys.unguardedMarks, ...(election ? [keys.last, keys.status] : [])],
    puts: { ...election, [markerKey(record)]: 'recovered' },
  };
  const steps = survivors.flatMap((each) => [fenceStep(each, record), stopStep(each), ...forgetSteps(each, survey)]);
  return {
    leader,
    positions: hostsWith('database', survivors).map(
      ({ name }) => `${name}: ${walText(dataOf(name, survey, leader), view)}`,
    ),
    loss: record.loss,
    isLossProven: provenLoss(leader, view) !== undefined,
    stop: { title: 'Stop the cluster', isParallel: true, steps },
    restart: [
      etcdStage(survey, rebuild),
      ...startStages(survey, record, election && waitSteps(survey, leader, config)),
    ],
    notes: [...etcdNotes(survey, operation), ...configNotes(config ?? {})],
  };
}

function dataOf(name: string, { nodes }: Survey, { systemId }: Candidate): Candidate | undefined {
  return nodes.filter((node) => 'position' in node).find((node) => node.name === name && node.systemId === systemId);
}

function walText(node: Candidate | undefined, view: ClusterView | undefined): string {
  if (node === undefined) return "no complete copy of this cluster's data";
  const reached = lostPosition(node, view);
  const damage = reached === undefined ? '' : ` (damaged: it had reached ${lsnToText(reached.lsn)})`;
  return `readable WAL ends at ${positionToText(node.position)}${damage}`;
}

function recordOf(survey: Survey, leader: Candidate, view: ClusterView | undefined, id: string): RecoveryRecord {
  const { survivors, lost, keys, fixed, record } = survey;
  const isIntact = (node: Candidate | undefined): boolean => node !== undefined && !lostPosition(node, view);
  const absent = hostsWith('database', [...lost, ...survivors])
    .map(({ name }) => name)
    .filter((name) => !isIntact(dataOf(name, survey, leader)));
  const isRepeated = record?.isFinished === false;
  const isSame = isRepeated && namesOf(record.lost) === namesOf(lost);
  return {
    version: 1,
    id,
    isFinished: false,
    lost: recordedHosts(lost),
    prefix: keys.prefix,
    postgresPort: fixed['postgresql.port'],
    loss:
      provenLoss(leader, view) ?? (isSame ? record.loss : possibleLoss(leader, absent, isRepeated ? undefined : view)),
  };
}

/** A restore or an upgrade that has stopped the cluster decides by itself which member leads. */
function stoppingOperation(view: ClusterView | undefined): RestoreRun | undefined {
  const run = view && unfinishedRestore(view);
  return run?.phase === 'preparing' ? undefined : run;
}

/** With `leader` alone in /sync, no other member can win the election, in any replication mode. */
function electionKeys(
  { keys }: Survey,
  { name, systemId, position }: Candidate,
  view: ClusterView | undefined,
  config: JsonRecord | undefined,
): Rebuild['puts'] {
  const timeline = Math.max(position.timeline, view === undefined ? 0 : highestTimelineIn(view));
  return {
    [keys.initialize]: systemId,
    [keys.alone]: permitAlone(keys, name, 'recovery').value,
    [keys.sync]: encodeSync({ leader: name, voters: [], quorum: 0 }),
    // For a leader that has missed a promotion, reserving the next timeline satisfies check_timeline.
    [keys.term]: encodeTerm({ name, timeline: timeline + Number(timeline > position.timeline), from: position }),
    ...(config && { [keys.config]: compactJson({ ...config, pause: undefined }) }),
  };
}

function etcdStage({ survivors }: Survey, rebuild: Rebuild): Stage {
  const { host, id, keepsKeys } = rebuild;
  const title = `create a new etcd cluster${keepsKeys ? ' from its copy' : ''}, and keep any old data in ${keptPath(PATHS.etcdData, id)}`;
  const others = hostsWith('etcd', survivors).filter(({ address }) => address !== host.address);
  const steps: readonly Step[] = [
    { kind: 'runScript', host, title, script: rebuildScript(rebuild), timeoutMs: ETCD_COPY_MS },
    { kind: 'start', host, unit: UNITS.etcd },
    { kind: 'waitEtcd', host },
    ...others.map((other) => ({ kind: 'joinEtcd', host: other, peers: [host], orCreate: false }) as const),
  ];
  return { title: 'Rebuild etcd', isParallel: false, steps };
}

function waitSteps({ survivors }: Survey, leader: Candidate, config: JsonRecord | undefined): readonly Step[] {
  const host = survivors.find(({ name }) => name === leader.name);
  if (host === undefined || isRecord(config?.['standby_cluster'])) return [];
  return [
    { kind: 'waitMember', host },
    { kind: 'waitPrimary', host },
  ];
}

/** These alone finish a recovery that was interrupted after the election. */
export function startStages(
  { survivors }: Hosts,
  record: RecoveryRecord,
  waits: readonly Step[] = [],
): readonly Stage[] {
  const script = recordScript({ ...record, isFinished: true });
  const title = 'record that the recovery has finished';
  return [
    { title: 'Start the cluster', isParallel: true, steps: [...survivors.flatMap(startSteps), ...waits] },
    { title: 'Finish', isParallel: true, steps: survivors.map((host) => ({ kind: 'runScript', host, title, script })) },
  ];
}

function* etcdNotes({ copies, lost }: Survey, operation: RestoreRun | undefined): Generator<string> {
  const readable = copies.filter(({ view }) => view !== undefined).length;
  if (readable === 0)
    yield "No copy of etcd's data is usable. The settings come from the new primary's data directory. Events, the audit log and the records of operations are lost.";
  if (2 * readable > copies.length + hostsWith('etcd', lost).length)
    yield `A majority of etcd's members still have their data. Starting ${UNITS.etcd} on them, or repairing their network, may be enough.`;
  if (operation !== undefined)
    yield `The cluster will have no primary until the ${operation.kind ?? 'restore'} by ${operation.member} is resumed or undone. See "kornakctl operations".`;
}

function* configNotes(config: JsonRecord): Generator<string> {
  if (flagOf(config['pause']) === true) yield 'The recovery ends maintenance mode.';
  const note = oneCopyNote(decodeDynamicConfig(config).config);
  if (note !== undefined) yield note;
}
