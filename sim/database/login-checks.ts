import type { LoginTarget, RefusedLogin } from '../../src/core/model/fitness.ts';
import type { Process } from '../time/process.ts';
import { refusesLogins } from './disk.ts';
import type { PgWorld } from './world.ts';

const EVERY_MS = 60_000;
/** How long a standby that has lost its stream takes to see a refusal twice. */
const URGENT_MS = 1_500;

/** An agent's logins on the other members. They change nothing unless a member refuses them. */
export class LoginChecks {
  refused: readonly RefusedLogin[] = [];
  private readonly world: PgWorld;
  private readonly process: Process;
  private dueMs = EVERY_MS;
  private unreached: string | undefined;

  constructor(world: PgWorld, process: Process) {
    this.world = world;
    this.process = process;
  }

  consider(targets: () => readonly LoginTarget[], unreached?: string): void {
    const { nowMs } = this.world.agenda;
    if (unreached !== undefined && unreached !== this.unreached) this.dueMs = Math.min(this.dueMs, nowMs + URGENT_MS);
    this.unreached = unreached;
    if (nowMs < this.dueMs) return;
    this.dueMs = nowMs + EVERY_MS;
    this.refused = targets().flatMap((target) => this.refusalOf(target) ?? []);
  }

  tryNow(targets: readonly LoginTarget[]): Promise<readonly RefusedLogin[]> {
    return Promise.resolve(targets.flatMap((target) => this.refusalOf(target) ?? []));
  }

  private refusalOf({ purpose, server }: LoginTarget): RefusedLogin | undefined {
    const { hosts, network } = this.world;
    const me = this.process.machine.name;
    const host = hosts.get(server);
    if (host?.server?.phase !== 'up' || !host.server.process.canRun() || !refusesLogins(host.disk)) return undefined;
    if (!network.isOpen(me, server) || !network.isOpen(server, me)) return undefined;
    return { purpose, server, user: 'replicator', database: 'postgres', cause: 'hba', detail: 'no pg_hba.conf entry' };
  }
}
