// pause and resume: one change of the dynamic configuration through the REST API, and the wait until every member has seen it.
import type { ApiReply } from '../../../api/client.ts';
import { decodeDynamicConfig } from '../../../core/settings/dynamic-config.ts';
import type { Member } from '../../../core/model/cluster.ts';
import { callMember } from '../../cluster/call-member.ts';
import { named } from '../../cluster/chosen-members.ts';
import { namedCluster } from '../../cluster/named-cluster.ts';
import { Refusal } from '../../../system/refusal.ts';
import { type ClusterReading, refusedExit, type Session } from '../../session.ts';
import { tryRead } from '../../cluster/try-read.ts';

export interface PauseOptions {
  readonly cluster: string | undefined;
  /** Return once every member has seen it. */
  readonly isPatient: boolean;
}

export type PauseAction = 'pause' | 'resume';

interface Wanted {
  readonly cluster: string;
  readonly isPaused: boolean;
  readonly loopWaitMs: number;
}

const CALL_MS = 10_000;
const POLL_MS = 1_000;

/** Puts a cluster into maintenance mode, where nothing happens by itself, or takes it out again. */
export async function pause(action: PauseAction, options: PauseOptions, session: Session): Promise<number> {
  const { terminal, dcs } = session;
  const cluster = namedCluster(options.cluster, session);
  const reading = await dcs.read(cluster);
  const wanted = action === 'pause';
  if (configOf(reading).paused === wanted) throw new Refusal(`Cluster is ${wanted ? 'already' : 'not'} paused`);
  const reply = await ask(reading, wanted, session);
  if (reply.status !== 200) {
    terminal.out(`Failed: ${action} cluster management status code=${reply.status}, (${reply.body})`);
    return refusedExit(session);
  }
  if (options.isPatient) {
    terminal.out(`'${action}' request sent, waiting until it is recognized by all nodes`);
    const { loopWaitMs } = configOf(reading);
    if (!(await recognized({ cluster, isPaused: wanted, loopWaitMs }, session))) return 1;
  }
  terminal.out(`Success: cluster management is ${wanted ? 'paused' : 'resumed'}`);
  return 0;
}

function configOf({ config }: ClusterReading): { readonly paused: boolean; readonly loopWaitMs: number } {
  return decodeDynamicConfig(config ?? {}).config;
}

/** The leader first; whoever answers first decides. */
async function ask(
  { view }: ClusterReading,
  isPaused: boolean,
  session: Session,
): Promise<Extract<ApiReply, { kind: 'answered' }>> {
  const leaderFirst = view.members.toSorted((a, b) => rank(a, view.leader?.name) - rank(b, view.leader?.name));
  const body = { pause: isPaused ? true : null };
  let isCertain = true;
  for (const member of leaderFirst) {
    const reply = await callMember(member, { method: 'PATCH', path: '/config', body, budgetMs: CALL_MS }, session);
    if (reply.kind === 'answered') return reply;
    isCertain &&= reply.kind === 'unreachable' && reply.isUnsent === true;
  }
  const doubt = isCertain ? '' : ': whether the request was taken is not known, kornakctl list tells';
  throw new Refusal(`Can not find accessible cluster member${doubt}`);
}

function rank({ name }: Member, leader: string | undefined): number {
  return name === leader ? 0 : 1;
}

/** By the members' keys; whoever has not seen it in time is named. */
async function recognized({ cluster, isPaused, loopWaitMs }: Wanted, session: Session): Promise<boolean> {
  const { terminal } = session;
  const waitMs = loopWaitMs + POLL_MS;
  const endMs = terminal.now().getTime() + waitMs;
  for (;;) {
    const reading = await tryRead(cluster, session);
    const late = 'why' in reading ? undefined : stragglers(reading, isPaused);
    if (late === '') return true;
    if (terminal.now().getTime() >= endMs) {
      const after = `after ${Math.round(waitMs / 1_000)} seconds`;
      const unknown = `The request was taken, but ${after} it is not known who has seen it`;
      terminal.out(late === undefined ? unknown : `${late} members didn't recognized pause state ${after}`);
      return false;
    }
    await terminal.sleep(POLL_MS);
  }
}

function stragglers({ view }: ClusterReading, isPaused: boolean): string {
  return named(view.members.filter(({ data }) => (data.pause === true) !== isPaused));
}
