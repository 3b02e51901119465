// The leader's heartbeat: reports its state several times a second, and immediately when it changes. It is idle without listeners.
import type { Beat } from '../../core/model/leader-signs.ts';
import type { Plan } from '../../core/model/plan.ts';
import type { CancelTimer, Clock } from '../../ports/clock.ts';

const BEAT_MS = 250;

/** The lease that this member holds. `isRenewed`: the core allows further renewals. */
export interface Leading {
  readonly term: number;
  readonly renewMs: number;
  readonly isRenewed: boolean;
}

type Listener = (beat: Beat | undefined) => void;

export class HeartbeatSender {
  private readonly clock: Clock;
  private readonly leading: () => Leading | undefined;
  private readonly listeners = new Set<Listener>();
  private decided: Plan['heartbeat'] = 'leads';
  private lastSent: Beat['state'] | undefined;
  private cancelTimer: CancelTimer | undefined;

  /** `leading` returns undefined if no lease is held. */
  constructor(clock: Clock, leading: () => Leading | undefined) {
    this.clock = clock;
    this.leading = leading;
  }

  /** Returns undefined if this member is not the leader. The first beat is delivered before this returns; undefined ends the stream. */
  listen(listener: Listener): (() => void) | undefined {
    const beat = this.beat();
    if (beat === undefined) return undefined;
    // Send a pending change to the existing listeners first, so that all listeners have received the same state.
    if (this.listeners.size > 0 && beat.state !== this.lastSent) this.broadcast();
    this.listeners.add(listener);
    this.lastSent = beat.state;
    listener(beat);
    if (this.cancelTimer === undefined) this.beatLater();
    return () => {
      this.listeners.delete(listener);
      if (this.listeners.size === 0) this.stopTimer();
    };
  }

  /** Sets the state from the current decision. A change is sent immediately. */
  say(state: Plan['heartbeat']): void {
    this.decided = state;
    if (this.listeners.size > 0 && this.beat()?.state !== this.lastSent) this.broadcast();
  }

  stop(): void {
    for (const listener of this.listeners) listener(undefined);
    this.listeners.clear();
    this.stopTimer();
  }

  private stopTimer(): void {
    this.cancelTimer?.();
    this.cancelTimer = undefined;
  }

  private beat(): Beat | undefined {
    const leading = this.leading();
    if (leading === undefined) return undefined;
    const { term, renewMs, isRenewed } = leading;
    // A planned stop is still reported as one while the loop is too busy with it to produce a fresh verdict.
    return { term, renewMs, state: isRenewed || this.decided !== 'leads' ? this.decided : 'withheld' };
  }

  private broadcast(): void {
    const beat = this.beat();
    this.lastSent = beat?.state;
    if (beat === undefined) this.stop();
    else for (const listener of this.listeners) listener(beat);
  }

  private beatLater(): void {
    this.cancelTimer = this.clock.after(BEAT_MS, () => {
      this.cancelTimer = undefined;
      this.broadcast();
      if (this.listeners.size > 0) this.beatLater();
    });
  }
}
