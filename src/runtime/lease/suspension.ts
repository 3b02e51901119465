// Keeps the postmaster of a cut-off primary suspended, and keeps its silence from counting as a hang.
import type { LocalPostgres, PostmasterId } from '../../core/model/local-postgres.ts';
import type { Clock } from '../../ports/clock.ts';
import type { Postgres } from '../../ports/postgres.ts';

interface SuspensionParts {
  readonly postgres: Pick<Postgres, 'suspension'>;
  readonly clock: Clock;
}

export class Suspension {
  private readonly parts: SuspensionParts;
  private current: { readonly postmaster: PostmasterId; readonly sinceMs: number } | undefined;
  private resumedMs: number | undefined;
  private hasLooked = false;

  constructor(parts: SuspensionParts) {
    this.parts = parts;
  }

  sinceMs(): number | undefined {
    return this.current?.sinceMs;
  }

  begin(postmaster: PostmasterId): void {
    this.current = { postmaster, sinceMs: this.parts.clock.bootMs() };
    this.parts.postgres.suspension?.suspend(postmaster);
  }

  resume(): void {
    if (this.current === undefined) return;
    this.parts.postgres.suspension?.resume(this.current.postmaster);
    this.resumedMs = this.parts.clock.bootMs();
    this.stop();
  }

  /** The postmaster stays suspended until the next agent resumes it, or the guard kills it at the deadline. */
  stop(): void {
    this.current = undefined;
  }

  /** Takes each observation, and returns it without the silence that a suspension explains. */
  review(observed: LocalPostgres): LocalPostgres {
    this.follow(observed.postmaster);
    const excusedUntilMs = this.current === undefined ? this.resumedMs : this.parts.clock.bootMs();
    if (excusedUntilMs === undefined) return observed;
    const { health } = observed;
    const { answeredMs = excusedUntilMs, silentSinceMs } = health.server;
    const server = {
      ...health.server,
      answeredMs: Math.max(answeredMs, excusedUntilMs),
      silentSinceMs: silentSinceMs === undefined ? undefined : Math.max(silentSinceMs, excusedUntilMs),
    };
    return { ...observed, health: { ...health, server } };
  }

  /** A suspension ends with its postmaster. One that exists at the first look is the previous agent's, and later ones are hangs. */
  private follow(postmaster: PostmasterId | undefined): void {
    if (this.current?.postmaster.pid !== postmaster?.pid) this.stop();
    const isInherited = !this.hasLooked && postmaster && this.parts.postgres.suspension?.isSuspended(postmaster);
    this.hasLooked = true;
    if (isInherited === true && postmaster !== undefined) this.begin(postmaster);
  }
}
