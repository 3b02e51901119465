// restart --rolling. The store keeps when each server had been started at the outset: who still runs since then is due.
import { recordFromJson, textField } from '../../../core/layout/fields.ts';
import type { JsonRecord } from '../../../core/model/json-record.ts';
import { isRecord } from '../../../core/model/json-record.ts';
import type { ClusterView } from '../../../core/model/cluster.ts';
import { durationMsFromText } from '../../../core/settings/quantity.ts';
import { callMember, notDone } from '../../cluster/call-member.ts';
import { chosenMembers, named } from '../../cluster/chosen-members.ts';
import { Refusal } from '../../../system/refusal.ts';
import { nextStep, type Standing, type Step } from './next-step.ts';
import { type Awaited, heirsIn, whenWhole, type Whole } from './when-whole.ts';
import type { Session } from '../../session.ts';

export interface RollingOptions {
  readonly cluster: string;
  readonly isPending: boolean;
  readonly isForced: boolean;
  /** Forget one that was cut short. */
  readonly isAnew: boolean;
  /** For the cluster to be whole before each step. */
  readonly timeout: string | undefined;
}

interface InitialState {
  readonly began: string;
  readonly started: JsonRecord;
  /** Whose turn it was last. */
  readonly turn?: string | undefined;
}

const WHOLE_MS = 300_000;
const CALL_MS = 600_000;
/** An older one was for another reason: who was restarted for it is due again. */
const RESUMED_MS = 3_600_000;
/** Where one parameter is raised and another lowered, a standby goes before its leader and after it. */
const TURNS_MAX = 2;

export async function rollingRestart(options: RollingOptions, session: Session): Promise<number> {
  const { cluster, timeout, isForced } = options;
  const withinMs = timeout === undefined ? WHOLE_MS : (durationMsFromText(timeout) ?? 0);
  if (withinMs <= 0) throw new Refusal('--timeout must be a positive number of seconds');
  const { view, chosen } = await chosenMembers({ cluster, members: [], role: 'any' }, session);
  for (const warning of warningsOf(view)) session.terminal.talk(`Warning: ${warning}`);
  const question = `Are you sure you want to restart members ${named(chosen)} one by one, the leader too?`;
  if (!isForced && !(await session.terminal.confirm(question))) throw new Refusal('Aborted restart');
  // Patroni does not tell which configuration it has read, and reads once a cycle.
  if (chosen.some(({ data }) => data.kornak === undefined))
    await session.terminal.sleep(view.config.value?.loopWaitMs ?? 0);
  try {
    await roll({ cluster, names: chosen.map(({ name }) => name), withinMs, part: 0 }, options, session);
  } catch (error) {
    if (!(error instanceof Refusal)) throw error;
    throw new Refusal(`${error.message}\nThe rolling restart is stopped; the same command goes on from here.`);
  }
  session.terminal.out(`Success: rolling restart of ${cluster}`);
  return 0;
}

function warningsOf(view: ClusterView): readonly string[] {
  const heirs = heirsIn(view).length;
  const { synchronousModeStrict, synchronousNodeCount = 1 } = view.config.value ?? {};
  if (heirs === 0) return ['nobody else may lead: writes fail while the leader restarts'];
  const isTight = synchronousModeStrict === true && heirs <= synchronousNodeCount;
  return isTight ? ['strict synchronous mode without a spare standby: commits may wait while one restarts'] : [];
}

async function roll(present: Awaited, { cluster, isPending, isAnew }: RollingOptions, session: Session): Promise<void> {
  const { dcs, terminal } = session;
  const { value = '', modRevision = 0 } = (await dcs.read(cluster)).rolling ?? {};
  const earlier = isAnew ? undefined : resumed(value, terminal.now());
  if (earlier !== undefined) terminal.out(`Going on with the rolling restart that began at ${earlier.began}`);
  const awaited = { ...present, names: [...present.names, ...Object.keys(earlier?.started ?? {})] };
  let whole = await whenWhole(awaited, session);
  const initial = earlier ?? initialStateOf(whole, terminal.now());
  const isDue = ({ name, pending, startedAt }: Standing): boolean =>
    pending !== undefined || (!isPending && initial.started[name] === startedAt);
  const turns: string[] = [];
  let revision = modRevision;
  for (
    let step = nextStep(whole.standings, isDue, initial.turn);
    step !== undefined;
    step = nextStep(whole.standings, isDue)
  ) {
    const { name } = step;
    if (turns.filter((each) => each === name).length >= TURNS_MAX)
      throw new Refusal(`${name} still waits for a restart after ${TURNS_MAX}: kornakctl list tells for what`);
    turns.push(name);
    // Of two that roll at the same time, one ends here.
    revision = await dcs.writeRolling(
      cluster,
      { ...initial, turn: name, stepped: terminal.now().toISOString() },
      revision,
    );
    const part = 1 - whole.standings.filter(isDue).length / whole.standings.length;
    terminal.progress(`${step.kind} of ${name}`, part);
    await take(step, whole, session);
    whole = await whenWhole({ ...awaited, part }, session);
  }
  await dcs.writeRolling(cluster, undefined, revision);
}

function initialStateOf({ standings }: Whole, now: Date): InitialState {
  return { began: now.toISOString(), started: Object.fromEntries(standings.map((it) => [it.name, it.startedAt])) };
}

function resumed(text: string, now: Date): InitialState | undefined {
  const record = recordFromJson(text) ?? {};
  const { began, started } = record;
  const isRecent = now.getTime() - Date.parse(textField(record, 'stepped') ?? '') < RESUMED_MS;
  return isRecent && typeof began === 'string' && isRecord(started)
    ? { began, started, turn: textField(record, 'turn') }
    : undefined;
}

async function take({ kind, name, why }: Step, { view }: Whole, session: Session): Promise<void> {
  const member = view.members.find((each) => each.name === name);
  if (member === undefined) throw new Refusal(`${name} is not among the members`);
  // A standby that has come to lead meanwhile refuses.
  const condition = name === view.leader?.name ? undefined : { role: 'replica' };
  const body = kind === 'switchover' ? { leader: name } : condition;
  const reply = await callMember(member, { method: 'POST', path: `/${kind}`, body, budgetMs: CALL_MS }, session);
  if (reply.kind !== 'answered' || reply.status !== 200)
    throw new Refusal(`${kind} of ${name} failed: ${notDone(reply)}`);
  session.terminal.out(`${name} (${why}): ${reply.body}`);
}
