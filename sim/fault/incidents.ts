// The situations that a bad machine leaves out: a mishap that is undone or hits every host, a cluster of another shape, and agents
// that restart in between. A13 and A14 judge the outcome.
import type { Tags } from '../../src/core/model/cluster.ts';
import { ResumptionCheck } from '../check/resumption-check.ts';
import type { Cluster } from '../cluster/cluster.ts';
import type { SimMember } from '../cluster/member.ts';
import type { Incident, Options } from '../options.ts';
import { Chance } from '../time/chance.ts';
import { memberIn, SETTLE_MS, withBadMachine } from './bad-machine.ts';
import { type Scene, strikeForGood } from './lasting-faults.ts';
import { onceHealthy } from './shared-faults.ts';
import type { Undo } from './strike.ts';

/** This seed and all later ones have an incident. */
export const FIRST_SEED_WITH_INCIDENT = 3_000_000;

type Given = Required<Incident>;

/** The mishaps for which the agents kill, wait or clone on their own evidence. Half of the seeds have one of them. */
const JUDGED_MISHAPS: readonly Given['mishap'][] = ['files-deleted', 'database-deleted', 'files-replaced', 'lacks-wal'];
const OTHER_MISHAPS: readonly Given['mishap'][] = [
  'machine-crash',
  'machine-freeze',
  'agent-kill',
  'agent-stop',
  'postgres-kill',
  'postgres-hang',
  'backend-crash',
  'disk-stall',
  'disk-read-only',
  'disk-full',
  'disk-lost',
  'store-cut',
  'isolation',
  'lock-table-full',
  'shared-memory-lost',
  'catalog-damaged',
  'unreadable',
  'start-fails',
  'promotion-fails',
];
const TAGS: Readonly<Record<Given['tags'], Tags>> = {
  none: {},
  'last-nofailover': { nofailover: true },
  'all-nofailover': { nofailover: true },
  'last-nosync': { nosync: true },
  'last-reporting': { nofailover: true, nosync: true },
};
const SLOW_CLONE_MS = 3_600_000;
const REMOVED_WAL_BYTES = 100 * 2 ** 20;
/** Long enough for a member to shut down, and for the leader to act on new tags. */
const PAUSE_MS = 25_000;

function drawIncident(chance: Chance, given: Incident): Given {
  const memberCount = given.memberCount ?? chance.oneOf(2, 3, 3);
  const tags = chance.oneOf('none', 'none', 'last-nofailover', 'all-nofailover', 'last-nosync', 'last-reporting');
  const hasNosync = TAGS[given.tags ?? tags]['nosync'] === true;
  return {
    memberCount,
    tags,
    // A pair with a nosync member could never commit in strict mode.
    isStrict: chance.happens(0.5) && (memberCount > 2 || !hasNosync),
    // A replica behind a slow link usually has that tag.
    hasSlowClone: chance.happens(hasNosync ? 0.75 : 0.25) && memberCount > 2,
    mishap: chance.pick(chance.happens(0.5) ? JUDGED_MISHAPS : OTHER_MISHAPS) ?? 'machine-crash',
    target: chance.oneOf('primary', 'primary', 'voter', 'all'),
    undoneAfterMs: chance.oneOf(Infinity, Infinity, chance.between(200, 3_000), chance.between(3_000, 20_000)),
    restart: chance.oneOf('none', 'none', 'killed', 'stopped', 'reboot'),
    losesReplicas: chance.happens(0.1),
    ...given,
  };
}

/** A synchronous cluster in which nothing else fails. */
export function withIncident(options: Options, given: Incident = {}): Options {
  const { badMachine: _, ...calm } = withBadMachine(options);
  const incident = drawIncident(new Chance(options.seed ^ 0x2de92c6f), given);
  return { ...calm, incident, memberCount: incident.memberCount, isStrict: incident.isStrict, synchronousNodeCount: 1 };
}

function shape(cluster: Cluster, leader: SimMember, { tags, hasSlowClone }: Given): void {
  const replicas = cluster.members.filter((each) => each !== leader);
  const last = memberIn(cluster, 'spare') ?? replicas.at(-1);
  for (const each of replicas) if (each === last || tags === 'all-nofailover') each.tags = TAGS[tags];
  if (!hasSlowClone || last === undefined) return;
  last.host.disk.slowCloneMs = SLOW_CLONE_MS;
  last.agent?.askToReinitialize({ force: true, fromLeader: true });
}

function outrun({ cluster: { world }, victim: { host } }: Scene, leader: SimMember): Undo {
  const { files } = leader.host.disk;
  if (files === undefined || host.server?.role !== 'standby') return undefined;
  world.behavior.hasArchive = false;
  host.server.endReceiver('connection reset');
  files.log = world.forest.append(files.log, REMOVED_WAL_BYTES);
  files.walFrom = files.log.lsn;
  return undefined;
}

/** An agent or a machine that the mishap has taken down stays down. */
function restartAgent({ cluster, chance, victim }: Scene, how: Given['restart']): void {
  const { agent, machine } = victim;
  if (how === 'none' || agent?.process.canRun() !== true || machine.frozen) return;
  if (how === 'reboot') cluster.crash(victim);
  else if (how === 'killed') cluster.killAgent(victim);
  else agent.shutdown();
  cluster.agenda.after(how === 'stopped' ? PAUSE_MS : chance.between(100, 4_000), () => {
    cluster.killAgent(victim);
    cluster.boot(victim);
    cluster.startAgent(victim);
  });
}

function victimsOf(cluster: Cluster, leader: SimMember, { target, mishap }: Given): readonly SimMember[] {
  if (target === 'all') return cluster.members;
  if (target === 'primary' && mishap !== 'lacks-wal') return [leader];
  const replica = memberIn(cluster, 'voter') ?? memberIn(cluster, 'spare');
  return replica === undefined ? [] : [replica];
}

function begin(cluster: Cluster, chance: Chance, incident: Given, check: ResumptionCheck): void {
  const { agenda, trace } = cluster;
  const { mishap, undoneAfterMs, restart } = incident;
  const leader = cluster.leader();
  if (leader === undefined) return cluster.checker.fail('A13', 'the cluster did not stay healthy');
  const scenes = victimsOf(cluster, leader, incident).map((victim) => ({ cluster, chance, victim }));
  trace.note('FAULT', () => `${mishap} (${scenes.map(({ victim }) => victim.name).join(', ')})`);
  const spared = cluster.members.filter((each) => each !== leader && scenes.every(({ victim }) => victim !== each));
  if (incident.losesReplicas) for (const member of spared) cluster.crash(member);
  const undos = scenes.map((scene) => (mishap === 'lacks-wal' ? outrun(scene, leader) : strikeForGood(mishap, scene)));
  const repair = (): void => {
    trace.note('FAULT', () => `${mishap} is undone`);
    for (const undo of undos.splice(0)) undo?.();
  };
  const isUndone = Number.isFinite(undoneAfterMs);
  if (isUndone) agenda.after(undoneAfterMs, repair);
  const restartMs = chance.between(0, isUndone ? 1.5 * undoneAfterMs : PAUSE_MS);
  agenda.after(restartMs, () => {
    for (const scene of scenes) restartAgent(scene, restart);
  });
  check.begin(
    incident,
    Math.max(isUndone ? undoneAfterMs : 0, restartMs + (restart === 'none' ? 0 : PAUSE_MS)),
    repair,
  );
}

export function stageIncident(cluster: Cluster, chance: Chance, incident: Given): ResumptionCheck {
  const { agenda } = cluster;
  const check = new ResumptionCheck(cluster);
  onceHealthy(cluster, (_, leader) => {
    agenda.after(SETTLE_MS, () => shape(cluster, leader, incident));
    agenda.after(SETTLE_MS + PAUSE_MS, () => begin(cluster, chance, incident, check));
  });
  return check;
}
