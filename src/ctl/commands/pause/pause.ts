// pause and resume: change the dynamic configuration through the REST API, and optionally wait for every member.
import type { ApiReply } from '../../../api/client.ts';
import { decodeDynamicConfig } from '../../../core/settings/dynamic-config.ts';
import type { Member } from '../../../core/model/cluster.ts';
import { callMember } from '../../../client/call-member.ts';
import { memberNames } from '../../chosen-members.ts';
import { namedCluster, tryRead, readExisting } from '../../../client/read-cluster.ts';
import { Refusal } from '../../../system/refusal.ts';
import type { ClusterReading } from '../../../client/client.ts';
import { refusedExit, type Session } from '../../session.ts';
import { CTL_ERRORS } from '../../../errors/ctl.ts';
import { printFailure } from '../../output/print-failure.ts';

export interface PauseOptions {
  readonly cluster: string | undefined;
  /** Wait until every member has seen the change. */
  readonly waits: boolean;
}

export type PauseAction = 'pause' | 'resume';

interface Wanted {
  readonly cluster: string;
  readonly isPaused: boolean;
  readonly loopWaitMs: number;
}

const CALL_MS = 10_000;
const POLL_MS = 1_000;

/** Turns maintenance mode, which disables automatic failover, on or off. */
export async function pause(action: PauseAction, options: PauseOptions, session: Session): Promise<number> {
  const { terminal } = session;
  const cluster = namedCluster(options.cluster, session);
  const reading = await readExisting(cluster, session);
  const wanted = action === 'pause';
  if (configOf(reading).paused === wanted)
    throw new Refusal(wanted ? CTL_ERRORS.alreadyPaused() : CTL_ERRORS.notPaused());
  const reply = await ask(reading, wanted, session);
  if (reply.status !== 200) {
    printFailure(`Failed: ${action} cluster management status code=${reply.status}, (${reply.body})`, reply, terminal);
    return refusedExit(session);
  }
  if (options.waits) {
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

/** Tries the leader first. The first response is final. */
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
  throw new Refusal(isCertain ? CTL_ERRORS.noAccessibleMember() : CTL_ERRORS.requestUnconfirmed());
}

function rank({ name }: Member, leader: string | undefined): number {
  return name === leader ? 0 : 1;
}

/** Polls the member keys, and names the members that have not seen the change in time. */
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
      const unknown = `The request was accepted, but etcd is unreachable ${after}; it is unknown which members have seen it`;
      terminal.out(late === undefined ? unknown : `${late} members didn't recognized pause state ${after}`);
      return false;
    }
    await terminal.sleep(POLL_MS);
  }
}

function stragglers({ view }: ClusterReading, isPaused: boolean): string {
  return memberNames(view.members.filter(({ data }) => (data.pause === true) !== isPaused));
}
