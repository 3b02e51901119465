// restart --rolling. etcd records each server's start time when the run begins. A server that still has that start
// time needs a restart.
import { recordFromJson, textField } from '../../../core/layout/fields.ts';
import type { JsonRecord } from '../../../core/model/json-record.ts';
import { isRecord } from '../../../core/model/json-record.ts';
import type { ClusterView } from '../../../core/model/cluster.ts';
import { callMember, failureDetail, memberRefusal } from '../../../client/call-member.ts';
import { chosenMembers } from '../../chosen-members.ts';
import { memberNames } from '../../../client/read-cluster.ts';
import { Refusal } from '../../../system/refusal.ts';
import { nextStep, type MemberState, type Step } from './next-step.ts';
import { type HealthCheck, promotableStandbys, waitUntilHealthy, type HealthyCluster } from './wait-until-healthy.ts';
import type { Session } from '../../session.ts';
import { timeoutMsOf } from '../../timeout-option.ts';
import { CTL_ERRORS } from '../../../errors/ctl.ts';

export interface RollingOptions {
  readonly cluster: string;
  readonly isPending: boolean;
  readonly isForced: boolean;
  /** Ignore an interrupted rolling restart. */
  readonly ignoresEarlierRun: boolean;
  /** How long to wait for a healthy cluster before each step. */
  readonly timeout: string | undefined;
}

interface InitialState {
  readonly began: string;
  readonly started: JsonRecord;
  /** The member of the most recent step. */
  readonly turn?: string | undefined;
}

const WAIT_MS = 300_000;
const CALL_MS = 600_000;
/** An older record is assumed to belong to an unrelated restart, so all members are restarted again. */
const RESUMED_MS = 3_600_000;
/** If one parameter is raised and another lowered, a standby restarts both before and after its leader. */
const TURNS_MAX = 2;

export async function rollingRestart(options: RollingOptions, session: Session): Promise<number> {
  const { cluster, timeout, isForced } = options;
  const withinMs = timeoutMsOf(timeout, WAIT_MS);
  const { view, chosen } = await chosenMembers({ cluster, members: [], role: 'any' }, session);
  for (const warning of rollingWarnings(view)) session.terminal.talk(`Warning: ${warning}`);
  const question = `Are you sure you want to restart members ${memberNames(chosen)} one at a time, including the leader?`;
  if (!isForced && !(await session.terminal.confirm(question)))
    throw new Refusal(CTL_ERRORS.declined({ action: 'restart' }));
  // Patroni rereads the configuration once per cycle and does not report which revision it has.
  if (chosen.some(({ data }) => data.kornak === undefined))
    await session.terminal.sleep(view.config.value?.loopWaitMs ?? 0);
  try {
    await roll({ cluster, names: chosen.map(({ name }) => name), withinMs, part: 0 }, options, session);
  } catch (error) {
    if (!(error instanceof Refusal)) throw error;
    throw new Refusal({
      ...error.problem,
      hint: `${error.problem.hint}; run the same command again to resume the rolling restart`,
    });
  }
  session.terminal.out(`Success: rolling restart of ${cluster}`);
  return 0;
}

export function rollingWarnings(view: ClusterView): readonly string[] {
  const promotable = promotableStandbys(view).length;
  const { synchronousModeStrict, synchronousNodeCount = 1 } = view.config.value ?? {};
  if (promotable === 0) return ['no replica can be promoted, so writes will fail while the leader restarts'];
  const isTight = synchronousModeStrict === true && promotable <= synchronousNodeCount;
  return isTight ? ['strict synchronous mode has no spare standby, so commits may block while a standby restarts'] : [];
}

async function roll(
  present: HealthCheck,
  { cluster, isPending, ignoresEarlierRun }: RollingOptions,
  session: Session,
): Promise<void> {
  const { dcs, terminal } = session;
  const { value = '', modRevision = 0 } = (await dcs.read(cluster)).rolling ?? {};
  const earlier = ignoresEarlierRun ? undefined : resumed(value, terminal.now());
  if (earlier !== undefined) terminal.out(`Resuming the rolling restart that began at ${earlier.began}`);
  const awaited = { ...present, names: [...present.names, ...Object.keys(earlier?.started ?? {})] };
  let healthy = await waitUntilHealthy(awaited, session);
  const initial = earlier ?? initialStateOf(healthy, terminal.now());
  const isDue = ({ name, pending, startedAt }: MemberState): boolean =>
    pending !== undefined || (!isPending && initial.started[name] === startedAt);
  const turns: string[] = [];
  let revision = modRevision;
  for (
    let step = nextStep(healthy.states, isDue, initial.turn);
    step !== undefined;
    step = nextStep(healthy.states, isDue)
  ) {
    const { name } = step;
    if (turns.filter((each) => each === name).length >= TURNS_MAX)
      throw new Refusal(CTL_ERRORS.rollingStillPending({ name, count: TURNS_MAX }));
    turns.push(name);
    // If two runs overlap, this conditional write stops one of them.
    revision = await dcs.writeRolling(
      cluster,
      { ...initial, turn: name, stepped: terminal.now().toISOString() },
      revision,
    );
    const part = 1 - healthy.states.filter(isDue).length / healthy.states.length;
    terminal.progress(`${step.kind} of ${name}`, part);
    await take(step, healthy, session);
    healthy = await waitUntilHealthy({ ...awaited, part }, session);
  }
  await dcs.writeRolling(cluster, undefined, revision);
}

function initialStateOf({ states }: HealthyCluster, now: Date): InitialState {
  return { began: now.toISOString(), started: Object.fromEntries(states.map((it) => [it.name, it.startedAt])) };
}

function resumed(text: string, now: Date): InitialState | undefined {
  const record = recordFromJson(text) ?? {};
  const { began, started } = record;
  const isRecent = now.getTime() - Date.parse(textField(record, 'stepped') ?? '') < RESUMED_MS;
  return isRecent && typeof began === 'string' && isRecord(started)
    ? { began, started, turn: textField(record, 'turn') }
    : undefined;
}

async function take({ kind, name, why }: Step, { view }: HealthyCluster, session: Session): Promise<void> {
  const member = view.members.find((each) => each.name === name);
  if (member === undefined) throw new Refusal(CTL_ERRORS.rollingMemberGone({ name }));
  // The condition makes a standby refuse if it has been promoted in the meantime.
  const condition = name === view.leader?.name ? undefined : { role: 'replica' };
  const body = kind === 'switchover' ? { leader: name } : condition;
  const reply = await callMember(member, { method: 'POST', path: `/${kind}`, body, budgetMs: CALL_MS }, session);
  if (reply.kind !== 'answered' || reply.status !== 200)
    throw memberRefusal(CTL_ERRORS.rollingStepFailed({ action: kind, name, detail: failureDetail(reply) }), reply);
  session.terminal.out(`${name} (${why}): ${reply.body}`);
}
