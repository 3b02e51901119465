import type { Guard, GuardAnswer, GuardState } from '../../src/ports/guard.ts';
import type { Options } from '../options.ts';
import { withFaults } from './bias.ts';
import type { Mutant } from './mutant.ts';

/** Processes on the leader's machine are paused in any combination. */
function withPauses(options: Options): Options {
  return {
    ...withFaults(options, { 'agent-freeze': 2 }),
    watchdog: 'off',
    pausesEveryMs: 6000,
    faultLengthMs: 6000,
    leaderBias: 0.9,
    thinkMs: 40,
  };
}

export const guardLooksLate: Mutant = {
  name: 'guard-looks-late',
  without: 'the immediate deadline check when the guard resumes',
  options: withPauses,
  guardAwakeMs: 2500,
};

export const guardUnheard: Mutant = {
  name: 'guard-unheard',
  without: 'the confirmation from the guard: it is assumed to be armed',
  options: withPauses,
  guard: (guard) => new UnheardGuard(guard),
};

/** Assumes that a guard that does not respond has executed the order. */
class UnheardGuard implements Guard {
  private readonly guard: Guard;
  private assumed: GuardState = { kind: 'disarmed' };

  constructor(guard: Guard) {
    this.guard = guard;
  }

  arm(order: Parameters<Guard['arm']>[0], budgetMs: number): Promise<GuardAnswer> {
    this.assumed = { kind: 'armed', order };
    return this.heard(this.guard.arm(order, budgetMs));
  }

  disarm(budgetMs: number): Promise<GuardAnswer> {
    this.assumed = { kind: 'disarmed' };
    return this.heard(this.guard.disarm(budgetMs));
  }

  state(budgetMs: number): Promise<GuardAnswer> {
    return this.heard(this.guard.state(budgetMs));
  }

  private async heard(asked: Promise<GuardAnswer>): Promise<GuardAnswer> {
    const answer = await asked;
    return answer.kind === 'unanswered' ? { kind: 'ok', state: this.assumed } : answer;
  }
}
