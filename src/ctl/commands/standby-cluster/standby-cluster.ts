// demote-cluster and promote-cluster: one change of the dynamic configuration, and the wait until the cluster is what it says.
import { leaderMember } from '../../../core/layout/decode-cluster.ts';
import type { Member } from '../../../core/model/cluster.ts';
import { lsnToText } from '../../../core/model/lsn.ts';
import { decodeDynamicConfig } from '../../../core/settings/dynamic-config.ts';
import { isStandbyCluster } from '../../../core/settings/is-standby-cluster.ts';
import { callMember, notDone } from '../../cluster/call-member.ts';
import { localSeconds } from '../../output/local-time.ts';
import { namedCluster } from '../../cluster/named-cluster.ts';
import { printedMembers } from '../../output/print-members.ts';
import { Refusal } from '../../../system/refusal.ts';
import { type ClusterReading, refusedExit, type Session } from '../../session.ts';
import { tryRead } from '../../cluster/try-read.ts';

export interface StandbyTarget {
  readonly host: string | undefined;
  readonly port: string | undefined;
  readonly restoreCommand: string | undefined;
  readonly primarySlotName: string | undefined;
}

export interface ChangeOptions {
  readonly cluster: string | undefined;
  readonly isForced: boolean;
}

/** What is to come of the cluster, and in which words that is told. */
interface Change {
  readonly verb: 'demote' | 'promote';
  readonly noun: 'demotion' | 'promotion';
  readonly role: 'standby_leader' | 'primary';
  readonly patch: Readonly<Record<string, unknown>>;
}

const CALL_MS = 10_000;
const PACE_MS = 1_000;
/** A copy of the other cluster may have to be made; whoever waits for longer looks with kornakctl list. */
const WAIT_MS = 600_000;
const NO_FENCE =
  'Nothing stops the other cluster: as long as it accepts writes there are two primaries, and what is written there is not here.';

/** Has the cluster follow another one; done once its leader follows and whoever led before runs. */
export async function demoteCluster(
  { target, ...options }: ChangeOptions & { readonly target: StandbyTarget },
  session: Session,
): Promise<number> {
  const { host, port, restoreCommand, primarySlotName } = target;
  if (host === undefined && port === undefined && restoreCommand === undefined)
    throw new Refusal('At least --host, --port or --restore-command should be specified');
  const given = { host, port, primary_slot_name: primarySlotName, restore_command: restoreCommand };
  const section = Object.fromEntries(Object.entries(given).filter(([, value]) => value !== undefined));
  const patch = { standby_cluster: section };
  const [refusal] = decodeDynamicConfig(patch).warnings;
  if (refusal !== undefined) throw new Refusal(refusal);
  return await change({ verb: 'demote', noun: 'demotion', role: 'standby_leader', patch }, options, session);
}

/** Has the cluster go on by itself; done once its leader accepts writes. */
export async function promoteCluster(options: ChangeOptions, session: Session): Promise<number> {
  const patch = { standby_cluster: null };
  return await change({ verb: 'promote', noun: 'promotion', role: 'primary', patch }, options, session);
}

async function change(wanted: Change, options: ChangeOptions, session: Session): Promise<number> {
  const { terminal, dcs } = session;
  const cluster = namedCluster(options.cluster, session);
  const reading = await dcs.read(cluster);
  const leader = leaderMember(reading.view);
  if (leader === undefined) throw new Refusal(`Cluster has no leader, ${wanted.noun} is not possible`);
  if (isStandbyCluster(reading.config ?? {}) === (wanted.verb === 'demote'))
    throw new Refusal('Cluster is already in the required state');
  terminal.table(printedMembers({ cluster, view: reading.view, format: 'pretty' }));
  if (wanted.verb === 'promote') terminal.talk(NO_FENCE);
  const question = `Are you sure you want to ${wanted.verb} ${cluster} cluster?`;
  if (!options.isForced && !(await terminal.confirm(question))) throw new Refusal(`Aborted cluster ${wanted.noun}`);
  const failure = await patched(leader, wanted, session);
  if (failure !== undefined) {
    terminal.out(`Failed to ${wanted.verb} ${cluster} cluster: ${failure}`);
    return refusedExit(session);
  }
  return (await reached(wanted, { cluster, before: leader.name }, session)) ? 0 : 1;
}

/** Why it was not done; undefined: it was. */
async function patched(leader: Member, { patch }: Change, session: Session): Promise<string | undefined> {
  const call = { method: 'PATCH', path: '/config', body: patch, budgetMs: CALL_MS } as const;
  const reply = await callMember(leader, call, session);
  return reply.kind === 'answered' && reply.status === 200 ? undefined : notDone(reply);
}

interface Place {
  readonly cluster: string;
  /** Who led before. */
  readonly before: string;
}

async function reached(wanted: Change, place: Place, session: Session): Promise<boolean> {
  const { terminal } = session;
  const { cluster } = place;
  const startedMs = terminal.now().getTime();
  for (;;) {
    await terminal.sleep(PACE_MS);
    // The change is made: a store that does not answer for a moment does not undo it.
    const reading = await tryRead(cluster, session);
    if (!('why' in reading) && isReached(wanted, place, reading)) {
      terminal.out(`${localSeconds(terminal.now())} cluster is successfully ${wanted.verb}d`);
      terminal.table(printedMembers({ cluster, view: reading.view, format: 'pretty' }));
      if (wanted.verb === 'demote') terminal.talk(beforePromoting(leaderMember(reading.view)));
      return true;
    }
    terminal.out(
      `${localSeconds(terminal.now())} ${'why' in reading ? reading.why : standing(wanted, place, reading)}`,
    );
    if (terminal.now().getTime() - startedMs >= WAIT_MS) {
      terminal.out(
        `The configuration is changed, and after ${WAIT_MS / 60_000} minutes the cluster is not ${wanted.verb}d yet`,
      );
      return false;
    }
  }
}

/** Nothing here can see how far the other cluster has come, and what it lacks at its promotion is rewound here. */
function beforePromoting(leader: Member | undefined): string {
  const end = leader?.data.xlogLocation;
  const upTo = end === undefined ? 'to its end' : `up to ${lsnToText(end)}`;
  return `If the other cluster is yet to be promoted, see first that it has received the WAL of this one, ${upTo}: what it lacks is lost.`;
}

function isReached({ verb, role }: Change, { before }: Place, { view }: ClusterReading): boolean {
  const data = leaderMember(view)?.data;
  const previous = view.members.find(({ name }) => name === before)?.data;
  const isBack = verb === 'promote' || previous === undefined || previous.state === 'running';
  return data?.role === role && data.state === 'running' && isBack;
}

function standing({ verb }: Change, { before }: Place, { view }: ClusterReading): string {
  const leader = leaderMember(view);
  const { role = 'None', state = 'None' } = leader?.data ?? {};
  const previous = view.members.find(({ name }) => name === before);
  const ofPrevious =
    verb === 'demote' && previous !== undefined && previous.name !== leader?.name
      ? `, previous leader state: '${previous.data.state}'`
      : '';
  const isUnlocked = leader === undefined ? 'True' : 'False';
  return `cluster is unlocked: ${isUnlocked}, leader role: ${role}, leader state: ${state}${ofPrevious}`;
}
