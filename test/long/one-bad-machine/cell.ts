// Applies one mishap to one member or to all, and watches whether the cluster serves again. The verdict is the same for every cell.
import { mkdir, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Client } from 'pg';
import type { Member } from '../../../src/local/cluster/member.ts';
import { until } from '../../../src/local/wait.ts';
import { openSession, type Session } from '../../../src/local/writer/session.ts';
import { followAdvice } from './advice.ts';
import type { Agent } from './agents.ts';
import { Clients } from './clients.ts';
import { Copies, upstreamPort } from './copies.ts';
import { dataIdentity, Rig, type Server, serverOf } from './rig.ts';
import { type Cell, cellName, mayWaitForOperator } from './variations.ts';

export interface Verdict {
  /** Undefined if the cluster serves. */
  readonly problem?: string;
  /** From the event until the final primary began to commit without a failure. 0 if it never stopped. */
  readonly seconds?: number;
  readonly servedBy?: 'the damaged member' | 'a healthy member';
  /** The acknowledged ids that this primary lacks. Undefined if no primary could be read. */
  readonly lost?: readonly number[];
  /** The command that an operator typed on Kornak's advice. The time counts from then. */
  readonly advice?: string;
}

type Event = 'the mishap' | 'routine work' | 'a restart of the agent' | 'a crash';

/** A verdict after each event. The later events happen only while some primary serves, and the damaged server still runs. */
export type Outcome = readonly (Verdict & { readonly after: Event })[];

/** After the limit: time for a late primary to prove steady, and for the healthy members to follow it. */
const GRACE_MS = 20_000;
const POLL_MS = 500;
const STATEMENT_MS = 3_000;
const COMMITS_BEFORE = 50;
/** How long a mishap lasts before it is undone. */
const MOMENT_MS = 2_000;
/** How long the operator watches an outage before asking for advice. */
const OPERATOR_MS = 20_000;
const DISCARDED = 'all healthy members were without their data at once';
const CLONED = 'a member with intact data was cloned';

class Trial {
  readonly notes: string[] = [];
  readonly #rig: Rig;
  readonly #agent: Agent;
  readonly #cell: Cell;
  readonly #clients: Clients;
  readonly #victim: Member;
  readonly #sessions: Session[] = [];
  /** They must serve or stream in the end, and must not all give up their data. */
  readonly #healthy: readonly Member[];
  readonly #copies: Copies;
  /** The members that must keep their data, with its identity. */
  readonly #intact: ReadonlyMap<Member, number | undefined>;

  constructor(rig: Rig, agent: Agent, cell: Cell, { victim, ca }: { readonly victim: Member; readonly ca: string }) {
    this.#rig = rig;
    this.#agent = agent;
    this.#cell = cell;
    this.#victim = victim;
    const isIntact = cell.mishap.undo !== undefined && cell.mishap.repair === undefined;
    const spared = cell.hitsAllHosts === true ? [] : rig.members.filter((member) => member !== victim);
    this.#healthy = isIntact ? rig.members : spared;
    this.#copies = new Copies(spared);
    const kept = isIntact && cell.mishap.mayCostClone !== true ? rig.members : spared;
    this.#intact = new Map(isIntact ? kept.map((member) => [member, dataIdentity(member)]) : []);
    this.#clients = new Clients(rig.members, ca, (text) => this.#note(text));
  }

  async run(primary: Member, server: Server): Promise<Outcome> {
    const { mishap } = this.#cell;
    const watching = this.#copies.watch();
    try {
      const [onPrimary, onVictim] = await Promise.all([this.#openSession(primary), this.#openSession(this.#victim)]);
      if (mishap.prepare !== undefined) await this.#rig.shell(this.#victim, mishap.prepare);
      await until('the clients commit', () => this.#clients.acknowledged.length >= COMMITS_BEFORE);
      this.#note(`${cellName(this.#cell)}; the victim is ${this.#victim.name}, and the primary is ${primary.name}`);
      const outcome: Outcome[number][] = [];
      for (const [after, cause] of this.#events(server, () => this.#doRoutineWork(onPrimary, onVictim))) {
        if (after === 'routine work' && outcome.at(-1)?.lost === undefined) continue;
        const startMs = performance.now();
        this.#note(`${after} begins`);
        await cause();
        const verdict = await this.#judgeWithOperator(startMs);
        this.#note(describeVerdict(verdict));
        outcome.push({ after, ...verdict });
        if (!server.isRunning() || (verdict.lost === undefined && mishap.refusesOnlyClients !== true)) break;
      }
      return outcome;
    } finally {
      this.#copies.stop();
      await Promise.all([watching, this.#clients.stop()]);
      for (const session of this.#sessions) session.close();
    }
  }

  #events(server: Server, work: () => Promise<void>): readonly (readonly [Event, () => Promise<void>])[] {
    const { mishap, restart } = this.#cell;
    const crash = ['a crash', () => server.crash()] as const;
    if (mishap.undo !== undefined) return [['the mishap', () => this.#damageAndUndo()], ['routine work', work], crash];
    return [
      ['the mishap', () => this.#rig.damage(this.#victim, mishap)],
      ['routine work', work],
      ...(restart ? [['a restart of the agent', () => this.#rig.restartAgent(this.#victim, restart)] as const] : []),
      crash,
    ];
  }

  /** An undo that fails, because Kornak has moved the files meanwhile, is left to the verdict. */
  async #damageAndUndo(): Promise<void> {
    const { mishap, restart, hitsAllHosts } = this.#cell;
    const onHost = async (member: Member): Promise<void> => {
      await this.#rig.damage(member, mishap);
      const restarting = sleep(MOMENT_MS / 2).then(() => restart && this.#rig.restartAgent(member, restart));
      const undoing = sleep(MOMENT_MS).then(() => this.#rig.shell(member, mishap.undo ?? ''));
      await Promise.all([restarting, undoing.catch((error: unknown) => this.#note(`no undo: ${String(error)}`))]);
    };
    await Promise.all((hitsAllHosts === true ? this.#rig.members : [this.#victim]).map((member) => onHost(member)));
  }

  async #openSession({ name, target }: Member): Promise<Client> {
    const session = await until(`${name} accepts a login`, () => openSession(target, STATEMENT_MS));
    this.#sessions.push(session);
    return session.client;
  }

  /**
   * A server can run on deleted files for minutes. This does now what would happen within that time, and does it in sessions
   * from before the mishap, because the real events need no login.
   */
  async #doRoutineWork(primary: Client, victim: Client): Promise<void> {
    const steps = [
      [victim, 'select pg_reload_conf()'],
      [primary, 'select pg_switch_wal()'],
      [primary, 'checkpoint'],
      [victim, 'checkpoint'],
    ] as const;
    for (const [session, statement] of steps)
      this.#note(`${statement}: ${await session.query(statement).then(() => 'done', String)}`);
  }

  /** The second piece of advice is for a strict cluster, which needs a standby after it has a primary. */
  async #judgeWithOperator(eventMs: number): Promise<Verdict> {
    const typed: string[] = [];
    let sinceMs = eventMs;
    if (this.#cell.mishap.spoilsStandbys === true && this.#cell.victim === 'primary' && (await this.#staysDown())) {
      sinceMs = performance.now();
      this.#note((await this.#victim.ctl('continue-alone', '--force')).stdout);
      typed.push('continue-alone');
    }
    while (mayWaitForOperator(this.#cell) && typed.length < 2 && (await this.#staysDown())) {
      const askedMs = performance.now();
      const advice = await followAdvice(this.#rig.members, this.#rig.cluster.scope, (text) => this.#note(text));
      if (advice === undefined && typed.length === 0) return { problem: 'Kornak waits, and advises nothing' };
      if (advice === undefined) break;
      typed.push(advice);
      sinceMs = askedMs;
    }
    return { ...(await this.#judge(sinceMs)), ...(typed.length > 0 && { advice: typed.join(' and ') }) };
  }

  async #staysDown(): Promise<boolean> {
    const fromMs = performance.now();
    const isServing = (): boolean => {
      const serving = this.#serving();
      return serving !== undefined && serving.toMs - Math.max(serving.fromMs, fromMs) >= this.#agent.holdMs;
    };
    return !(await until('commits resume', isServing, OPERATOR_MS).catch(() => false));
  }

  async #judge(eventMs: number): Promise<Verdict> {
    const { holdMs } = this.#agent;
    // A variation can need a restart of the agent, an election and a clone, one after another.
    const limitMs = this.#agent.limitMs * (this.#cell.seed === undefined ? 1 : 2);
    const watchedFromMs = performance.now();
    for (;;) {
      const serving = this.#serving();
      const isOver = performance.now() - eventMs > limitMs + GRACE_MS;
      if (serving !== undefined && serving.toMs - Math.max(serving.fromMs, watchedFromMs) >= holdMs) {
        const tookMs = Math.max(0, serving.fromMs - eventMs);
        const verdict = { ...(await this.#inspect(serving.member)), seconds: Math.round(tookMs / 100) / 10 };
        if (tookMs > limitMs) return { problem: `it took over ${limitMs / 1_000} s`, ...verdict };
        if (isOver || !mayImprove(verdict)) return verdict;
      } else if (isOver) return { problem: `no primary served steadily within ${(limitMs + GRACE_MS) / 1_000} s` };
      await sleep(POLL_MS);
    }
  }

  /** The member that commits on new connections, if there is exactly one. */
  #serving() {
    const all = this.#rig.members.flatMap((member) => {
      const streak = this.#clients.streak(member);
      return streak === undefined ? [] : [{ member, ...streak }];
    });
    return all.length === 1 ? all[0] : undefined;
  }

  async #inspect(primary: Member): Promise<Verdict> {
    const servedBy = primary === this.#victim ? 'the damaged member' : 'a healthy member';
    const acknowledged = [...this.#clients.acknowledged];
    const stored = await this.#clients.stored(primary).catch(String);
    if (typeof stored === 'string') return { servedBy, problem: `${primary.name} cannot read the table: ${stored}` };
    const lost = acknowledged.filter((id) => !stored.has(id));
    const problem = await this.#findProblem(primary, acknowledged.at(-1) ?? 0);
    return { servedBy, lost, ...(problem !== undefined && { problem }) };
  }

  async #findProblem(primary: Member, recentId: number): Promise<string | undefined> {
    const check = await primary.api('/primary', { timeoutMs: STATEMENT_MS }).catch(() => undefined);
    if (check?.status !== 200) return `a proxy would not route to ${primary.name}, whose /primary fails`;
    for (const member of this.#healthy) {
      const follows = async (): Promise<boolean> =>
        (await upstreamPort(member)) === primary.port && (await this.#clients.stored(member)).has(recentId);
      if (member !== primary && !(await until('it follows', follows, 1_000).catch(() => false)))
        return `the healthy member ${member.name} does not stream from ${primary.name}`;
    }
    if ([...this.#intact].some(([member, identity]) => dataIdentity(member) !== identity)) return CLONED;
    return this.#copies.wereAllDiscarded ? DISCARDED : undefined;
  }

  #note(text: string): void {
    this.notes.push(`${new Date().toISOString()} ${text}`);
  }
}

/** Waiting can bring a member back, but not a commit or discarded data. */
function mayImprove({ problem, lost = [] }: Verdict): boolean {
  return problem !== undefined && problem !== DISCARDED && problem !== CLONED && lost.length === 0;
}

function describeVerdict({ problem, seconds, servedBy, lost, advice }: Verdict): string {
  const parts = [
    advice === undefined ? undefined : `the operator runs ${advice}`,
    problem === undefined ? undefined : `FAILED: ${problem}`,
    servedBy === undefined ? undefined : `${servedBy} commits after ${seconds} s`,
    lost === undefined ? undefined : `${lost.length} lost`,
  ];
  return parts.filter((part) => part !== undefined).join(', ');
}

export function describeOutcome(outcome: Outcome): string {
  return outcome.map((verdict) => `after ${verdict.after}: ${describeVerdict(verdict)}`).join('; ');
}

/** Keeps the members' logs, and what the clients saw, in a directory below `logs`. */
export async function runCell(agent: Agent, cell: Cell, logs: string): Promise<Outcome> {
  const { victim, mishap, seed } = cell;
  const dir = join(logs, seed === undefined ? `${victim}-${mishap.name}` : `seed-${seed}`);
  await rm(dir, { recursive: true, force: true });
  await mkdir(dir, { recursive: true });
  const rig = await Rig.create(agent, cell);
  let trial: Trial | undefined;
  let servers: readonly Server[] = [];
  try {
    const roles = await rig.start();
    servers = rig.members.map((member) => serverOf(member));
    trial = new Trial(rig, agent, cell, { victim: roles[victim], ca: roles.ca });
    return await trial.run(roles.primary, serverOf(roles[victim]));
  } finally {
    await writeFile(join(dir, 'clients.log'), `${trial?.notes.join('\n') ?? 'the cluster did not start'}\n`);
    await rig.stop(dir);
    for (const server of servers) await server.removeSharedMemory();
  }
}
