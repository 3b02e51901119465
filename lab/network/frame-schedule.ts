// Decides when each Ethernet frame crosses the slow switch, and whether it does. Times are in milliseconds.

/** Applies between any two hosts. */
export interface LinkQuality {
  readonly roundTripMs: number;
  /** A round trip is up to this much shorter or longer. */
  readonly jitterMs: number;
  /** In each direction. */
  readonly lossPercent: number;
}

/** `hold` delivers a host's frames afterwards, as the hypervisor of a paused machine does. `drop` loses them. */
export type Interruption = 'hold' | 'drop';

export type SwitchCommand =
  | { readonly kind: 'quality'; readonly quality: LinkQuality }
  | { readonly kind: 'distance'; readonly port: number; readonly roundTripMs: number }
  | { readonly kind: Interruption; readonly port: number; readonly forMs: number };

export interface Frame {
  readonly from: number;
  readonly to: number;
  readonly bytes: Uint8Array;
}

/** Further frames on a path are lost, as in a switch whose buffer is full. */
const FRAMES_PER_PATH = 10_000;

export class FrameSchedule {
  readonly #random: () => number;
  /** One queue for each sender and receiver, so that jitter does not reorder frames. */
  readonly #paths = new Map<string, { readonly frame: Frame; readonly dueMs: number }[]>();
  readonly #untilMs: Record<Interruption, number[]> = { hold: [], drop: [] };
  /** The round trip of each distant host, by port. */
  readonly #distancesMs: number[] = [];
  #quality: LinkQuality = { roundTripMs: 0, jitterMs: 0, lossPercent: 0 };

  constructor(random: () => number) {
    this.#random = random;
  }

  /** Infinity if no frame waits. */
  get nextDueMs(): number {
    let earliestMs = Infinity;
    for (const queue of this.#paths.values()) earliestMs = Math.min(earliestMs, queue[0]?.dueMs ?? Infinity);
    return earliestMs;
  }

  apply(command: SwitchCommand, nowMs: number): void {
    if (command.kind === 'quality') this.#quality = command.quality;
    else if (command.kind === 'distance') this.#distancesMs[command.port] = command.roundTripMs;
    else this.#untilMs[command.kind][command.port] = nowMs + command.forMs;
  }

  add(frame: Frame, nowMs: number): void {
    const { roundTripMs, jitterMs, lossPercent } = this.#quality;
    if (nowMs < this.#endOf('drop', frame) || this.#random() * 100 < lossPercent) return;
    const distanceMs = Math.max(roundTripMs, this.#distancesMs[frame.from] ?? 0, this.#distancesMs[frame.to] ?? 0);
    const delayMs = distanceMs / 2 + jitterMs * (this.#random() - 0.5);
    const path = `${frame.from}>${frame.to}`;
    const queue = this.#paths.get(path) ?? [];
    this.#paths.set(path, queue);
    if (queue.length < FRAMES_PER_PATH)
      queue.push({ frame, dueMs: Math.max(nowMs + delayMs, this.#endOf('hold', frame)) });
  }

  /** Removes and returns the frames whose time has come. */
  takeDue(nowMs: number): readonly Frame[] {
    const due: Frame[] = [];
    for (const queue of this.#paths.values())
      while (queue[0] !== undefined && queue[0].dueMs <= nowMs) {
        due.push(queue[0].frame);
        queue.shift();
      }
    return due;
  }

  #endOf(kind: Interruption, { from, to }: Frame): number {
    return Math.max(this.#untilMs[kind][from] ?? 0, this.#untilMs[kind][to] ?? 0);
  }
}
