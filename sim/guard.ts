import type { Guard, GuardAnswer, GuardOrder, GuardState } from '../src/ports/guard.ts';
import { killFenced } from './database/adapter.ts';
import type { PgHost, PgWorld } from './database/world.ts';
import type { Agenda } from './time/agenda.ts';
import type { Machine } from './time/machine.ts';
import { Process } from './time/process.ts';

/** Time to stop the postmaster, list its children and kill them all. */
const KILL_MS = 4;
/** After a thaw the guard is scheduled within this time. Backends may run first. */
const AWAKE_MS = 5;

/** The guard process on one machine. It outlives the agent, and kills PostgreSQL at the deadline unless it is frozen. */
export class GuardProgram {
  readonly process: Process;
  private readonly host: PgHost;
  private readonly world: PgWorld;
  /** Simulation time until which the last order on this machine allows writes, whichever guard process received it. */
  dutyUntilMs: number | undefined;
  private order: GuardOrder | undefined;
  private firedTerm: number | undefined;
  private call = 0;

  private readonly awakeMs: number;

  /** `dutyUntilMs` is inherited from a guard that was killed. */
  constructor(
    host: PgHost,
    world: PgWorld,
    how: { readonly dutyUntilMs?: number | undefined; readonly awakeMs?: number | undefined } = {},
  ) {
    this.host = host;
    this.world = world;
    this.process = new Process(host.machine);
    this.dutyUntilMs = how.dutyUntilMs;
    this.awakeMs = how.awakeMs ?? AWAKE_MS;
  }

  arm(order: GuardOrder): GuardState {
    // The guard cannot be re-armed while processes are still being killed.
    const state = this.state();
    if (state.kind === 'fired' && state.left > 0) return state;
    this.order = order;
    this.firedTerm = undefined;
    this.dutyUntilMs = this.process.machine.agenda.nowMs + this.process.machine.untilMs(order.deadlineMs);
    this.watch();
    return this.state();
  }

  disarm(): GuardState {
    this.order = undefined;
    this.firedTerm = undefined;
    this.dutyUntilMs = undefined;
    this.call += 1;
    return this.state();
  }

  state(): GuardState {
    const left = this.host.server?.process.alive === false ? 1 : 0;
    if (this.firedTerm !== undefined) return { kind: 'fired', term: this.firedTerm, left };
    return this.order === undefined ? { kind: 'disarmed' } : { kind: 'armed', order: this.order };
  }

  /** After being frozen or stopped, the guard checks its deadline first. */
  awake(): void {
    if (this.order === undefined) return;
    // A mutant guard that checks late also misses the timer that expired in the meantime.
    if (this.awakeMs > AWAKE_MS) this.call += 1;
    this.process.after(this.world.chance.between(0, this.awakeMs), () => this.look());
  }

  private watch(): void {
    const call = ++this.call;
    const { order } = this;
    if (order === undefined) return;
    this.process.after(this.process.machine.untilMs(order.deadlineMs), () => {
      if (call === this.call) this.look();
    });
  }

  private look(): void {
    const { order } = this;
    if (order === undefined) return;
    if (this.process.machine.bootMs() < order.deadlineMs) {
      this.watch();
      return;
    }
    this.order = undefined;
    this.firedTerm = order.term;
    this.world.witness.fenced(this.host);
    this.world.trace.note(this.host.name, () => `guard fires, term ${order.term}`);
    this.process.after(this.world.chance.next() * KILL_MS, () => killFenced(this.host));
  }
}

/** One agent's connection to the guard on its machine. */
export class GuardLine implements Guard {
  private readonly process: Process;
  private readonly program: () => GuardProgram;
  private readonly agenda: Agenda;
  private readonly machine: Machine;

  constructor(process: Process, program: () => GuardProgram) {
    this.process = process;
    this.program = program;
    this.machine = process.machine;
    this.agenda = process.machine.agenda;
  }

  arm(order: GuardOrder, budgetMs: number): Promise<GuardAnswer> {
    return this.ask(budgetMs, (program) => program.arm(order));
  }

  disarm(budgetMs: number): Promise<GuardAnswer> {
    return this.ask(budgetMs, (program) => program.disarm());
  }

  state(budgetMs: number): Promise<GuardAnswer> {
    return this.ask(budgetMs, (program) => program.state());
  }

  private ask(budgetMs: number, act: (program: GuardProgram) => GuardState): Promise<GuardAnswer> {
    return new Promise((resolve) => {
      let isOver = false;
      const finish = (answer: GuardAnswer): void => {
        if (isOver) return;
        isOver = true;
        cancel();
        resolve(answer);
      };
      const cancel = this.process.after(budgetMs / this.machine.clockRate, () =>
        finish({ kind: 'unanswered', why: 'no answer in time' }),
      );
      const program = this.program();
      this.agenda.after(this.machine.chance.between(0.1, 1), () =>
        program.process.run(() => {
          const state = act(program);
          this.process.after(this.machine.chance.between(0.1, 1), () => finish({ kind: 'ok', state }));
        }),
      );
    });
  }
}
