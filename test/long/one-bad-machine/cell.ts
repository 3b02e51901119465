// Applies one mishap to one member, and watches whether the cluster serves again. The verdict is the same for every cell.
import { mkdir, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Client } from 'pg';
import type { Member } from '../../../src/local/cluster/member.ts';
import { until } from '../../../src/local/wait.ts';
import { openSession, type Session } from '../../../src/local/writer/session.ts';
import type { Agent } from './agents.ts';
import { Clients } from './clients.ts';
import { Copies, upstreamPort } from './copies.ts';
import type { Mishap } from './mishaps.ts';
import { Rig, type Server, serverOf } from './rig.ts';

export const VICTIMS = ['primary', 'standby'] as const;

export interface Cell {
  /** `standby` is the synchronous one. */
  readonly victim: (typeof VICTIMS)[number];
  readonly mishap: Mishap;
}

export interface Verdict {
  /** Undefined if the cluster serves. */
  readonly problem?: string;
  /** From the event until the final primary began to commit without a failure. 0 if it never stopped. */
  readonly seconds?: number;
  readonly servedBy?: 'the damaged member' | 'a healthy member';
  /** The acknowledged ids that this primary lacks. Undefined if no primary could be read. */
  readonly lost?: readonly number[];
}

/** A verdict after each event. The later events happen only while some primary serves, and the damaged server still runs. */
export type Outcome = readonly (Verdict & { readonly after: 'the mishap' | 'routine work' | 'a crash' })[];

/** After the limit: time for a late primary to prove steady, and for the healthy members to follow it. */
const GRACE_MS = 20_000;
const POLL_MS = 500;
const STATEMENT_MS = 3_000;
const COMMITS_BEFORE = 50;
const DISCARDED = 'both healthy members were without their data at once';

class Trial {
  readonly notes: string[] = [];
  readonly #rig: Rig;
  readonly #agent: Agent;
  readonly #clients: Clients;
  readonly #victim: Member;
  readonly #sessions: Session[] = [];
  readonly #healthy: readonly Member[];
  readonly #copies: Copies;

  constructor(rig: Rig, agent: Agent, victim: Member, ca: string) {
    this.#rig = rig;
    this.#agent = agent;
    this.#victim = victim;
    this.#healthy = rig.cluster.others(victim);
    this.#copies = new Copies(this.#healthy);
    this.#clients = new Clients(rig.cluster.members, ca, (text) => this.#note(text));
  }

  async run(mishap: Mishap, primary: Member, server: Server): Promise<Outcome> {
    const watching = this.#copies.watch();
    try {
      const [onPrimary, onVictim] = await Promise.all([this.#openSession(primary), this.#openSession(this.#victim)]);
      if (mishap.prepare !== undefined) await this.#rig.shell(this.#victim, mishap.prepare);
      await until('the clients commit', () => this.#clients.acknowledged.length >= COMMITS_BEFORE);
      this.#note(`${mishap.name} on ${this.#victim.name}, with the primary on ${primary.name}`);
      const events = [
        ['the mishap', () => this.#rig.damage(this.#victim, mishap)],
        ['routine work', () => this.#doRoutineWork(onPrimary, onVictim)],
        ['a crash', () => server.crash()],
      ] as const;
      const outcome: Outcome[number][] = [];
      for (const [after, cause] of events) {
        if (after === 'routine work' && outcome.at(-1)?.lost === undefined) continue;
        const startMs = performance.now();
        this.#note(`${after} begins`);
        await cause();
        const verdict = await this.#judge(startMs);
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

  async #judge(eventMs: number): Promise<Verdict> {
    const { limitMs, holdMs } = this.#agent;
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
    const all = this.#rig.cluster.members.flatMap((member) => {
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
    return this.#copies.wereAllDiscarded ? DISCARDED : undefined;
  }

  #note(text: string): void {
    this.notes.push(`${new Date().toISOString()} ${text}`);
  }
}

/** Waiting can bring a member back, but not a commit or discarded data. */
function mayImprove({ problem, lost = [] }: Verdict): boolean {
  return problem !== undefined && problem !== DISCARDED && lost.length === 0;
}

function describeVerdict({ problem, seconds, servedBy, lost }: Verdict): string {
  const parts = [
    problem === undefined ? undefined : `FAILED: ${problem}`,
    servedBy === undefined ? undefined : `${servedBy} commits after ${seconds} s`,
    lost === undefined ? undefined : `${lost.length} lost`,
  ];
  return parts.filter((part) => part !== undefined).join(', ');
}

export function describeOutcome(outcome: Outcome): string {
  return outcome.map((verdict) => `after ${verdict.after}: ${describeVerdict(verdict)}`).join('; ');
}

export function cellName({ victim, mishap }: Cell): string {
  return `${victim} ${mishap.name}`;
}

/** Keeps the members' logs, and what the clients saw, in a directory below `logs`. */
export async function runCell(agent: Agent, { victim, mishap }: Cell, logs: string): Promise<Outcome> {
  const dir = join(logs, `${victim}-${mishap.name}`);
  await rm(dir, { recursive: true, force: true });
  await mkdir(dir, { recursive: true });
  const rig = await Rig.create(agent);
  let trial: Trial | undefined;
  let server: Server | undefined;
  try {
    const roles = await rig.start();
    server = serverOf(roles[victim]);
    trial = new Trial(rig, agent, roles[victim], roles.ca);
    return await trial.run(mishap, roles.primary, server);
  } finally {
    await writeFile(join(dir, 'clients.log'), `${trial?.notes.join('\n') ?? 'the cluster did not start'}\n`);
    await rig.stop(dir);
    await server?.removeSharedMemory();
  }
}
