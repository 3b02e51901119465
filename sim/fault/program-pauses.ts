import type { Cluster } from '../cluster/cluster.ts';
import type { SimMember } from '../cluster/member.ts';
import type { Chance } from '../time/chance.ts';
import { victimOf } from './strike.ts';

/** What can be paused on one machine, alone or in combination. */
export const PAUSED_PROGRAMS = ['agent', 'guard', 'postgres', 'host'] as const;

export type PausedProgram = (typeof PAUSED_PROGRAMS)[number];

const LENGTH_MS_MIN = 50;
/** Processes that are paused together all stop within this time. */
const APART_MS_MAX = 1_500;

/**
 * Pauses the agent, the guard, PostgreSQL and the machine in any combination, each for its own duration. Sometimes the
 * guard is killed instead. Only selected seeds use this, so the other runs are unaffected.
 */
export class ProgramPauses {
  /** Counts by combination, such as `agent+guard`. Killed guards are counted separately. */
  readonly counts = new Map<string, number>();
  private readonly cluster: Cluster;
  private readonly chance: Chance;
  /** `Cluster.heal` resumes every process, but does not know which postmasters were made unresponsive here. */
  private readonly unresponsive = new Set<() => void>();
  private isOver = false;

  constructor(cluster: Cluster, chance: Chance) {
    this.cluster = cluster;
    this.chance = chance;
    if (cluster.options.pausesEveryMs !== undefined) this.schedule(cluster.options.pausesEveryMs);
  }

  end(): void {
    this.isOver = true;
    for (const resume of this.unresponsive) resume();
  }

  private schedule(everyMs: number): void {
    this.cluster.agenda.after(this.chance.wait(everyMs), () => {
      if (this.isOver) return;
      this.strike(victimOf(this.cluster, this.chance));
      this.schedule(everyMs);
    });
  }

  private strike(victim: SimMember): void {
    const { chance } = this;
    const programs = PAUSED_PROGRAMS.filter(() => chance.happens(0.45));
    if (programs.length === 0) return;
    const isKill = programs.includes('guard') && chance.happens(0.25);
    const text = `${programs.join('+')}${isKill ? ', guard killed' : ''}`;
    this.counts.set(text, (this.counts.get(text) ?? 0) + 1);
    this.cluster.trace.note('FAULT', () => `processes paused (${victim.name}): ${text}`);
    for (const program of programs) {
      this.cluster.agenda.after(chance.between(0, programs.length === 1 ? 0 : APART_MS_MAX), () => {
        if (!this.isOver) this.pause(victim, program, isKill);
      });
    }
  }

  private pause(victim: SimMember, program: PausedProgram, isKill: boolean): void {
    const { cluster } = this;
    const resume = program === 'guard' && isKill ? cluster.killGuard(victim) : PAUSES[program](cluster, victim);
    if (resume === undefined) return;
    if (program === 'postgres') this.unresponsive.add(resume);
    const lengthMs = Math.max(LENGTH_MS_MIN, this.chance.wait(cluster.options.faultLengthMs));
    cluster.agenda.after(lengthMs, () => {
      if (this.isOver) return;
      cluster.trace.note('FAULT', () => `${program} (${victim.name}) resumes`);
      this.unresponsive.delete(resume);
      resume();
    });
  }
}

const PAUSES: Readonly<Record<PausedProgram, (cluster: Cluster, victim: SimMember) => (() => void) | undefined>> = {
  agent: (_cluster, { agent }) => {
    agent?.process.stop();
    return () => agent?.process.continue();
  },
  guard: (cluster, victim) => {
    const { guard } = victim;
    guard.process.stop();
    return () => {
      if (victim.guard === guard) cluster.resumeGuard(victim);
    };
  },
  postgres: (cluster, { host }) => {
    const { server } = host;
    if (server === undefined || server.unresponsiveSinceMs !== undefined) return undefined;
    server.process.stop();
    server.unresponsiveSinceMs = cluster.agenda.nowMs;
    return () => {
      if (host.orphans !== server) server.unresponsiveSinceMs = undefined;
      server.process.continue();
    };
  },
  host: (cluster, victim) => {
    cluster.freeze(victim);
    return () => cluster.thaw(victim);
  },
};
