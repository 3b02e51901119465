import type { Inspection } from '../../core/model/inspection.ts';
import type { Upstream } from '../../core/model/local-postgres.ts';
import type { Clock } from '../../ports/clock.ts';
import type { Postgres } from '../../ports/postgres.ts';
import { BUDGETS } from '../budgets.ts';

const EVERY_MS = 1_000;

interface InspectorParts {
  readonly postgres: Pick<Postgres, 'inspect'>;
  readonly clock: Clock;
  readonly wake: (reason: string) => void;
}

/** Inspects another member's PostgreSQL in the background, at most once a second. */
export class Inspector {
  private readonly parts: InspectorParts;
  private isRunning = false;
  private last: Inspection | undefined;

  constructor(parts: InspectorParts) {
    this.parts = parts;
  }

  latest(): Inspection | undefined {
    return this.last;
  }

  ask(address: Upstream | undefined): void {
    if (address === undefined || this.isRunning) return;
    const nowMs = this.parts.clock.bootMs();
    if (this.last === undefined || nowMs - this.last.askedMs >= EVERY_MS) void this.inspect(address, nowMs);
  }

  private async inspect(address: Upstream, askedMs: number): Promise<void> {
    this.isRunning = true;
    this.last = { address, askedMs, server: await this.parts.postgres.inspect(address, BUDGETS.inspect) };
    this.isRunning = false;
    this.parts.wake(`PostgreSQL at ${address.host}:${address.port} was inspected`);
  }
}
