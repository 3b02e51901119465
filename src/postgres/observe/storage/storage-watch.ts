import type { VolumeHealth, VolumeState, VolumeUse } from '../../../core/model/health.ts';
import { type Seen, seen, unknown } from '../../../core/model/seen.ts';
import type { CancelTimer, Clock } from '../../../ports/clock.ts';
import type { DiskHelper } from '../../disk/disk-helper.ts';
import type { WriteProbe } from '../../disk/protocol.ts';

const EVERY_MS = 2_000;
/** The interval between checks while a write or the helper is overdue. */
const LOOK_MS = 500;
/** A timer can fire slightly early by the boot clock. */
const EARLY_MS = 20;
/** A write within this time only means that the disk is busy. */
const SLOW_MS = 1_000;
/** PostgreSQL needs room for one more segment to keep writing WAL. */
const ROOM_BYTES = 16 * 1024 * 1024;

export interface Watched {
  readonly use: VolumeUse;
  readonly path: string;
  /** If the directory is missing, it is not reported. */
  readonly isOptional: boolean;
}

interface Volume {
  readonly watched: Watched;
  sentMs: number | undefined;
  last: VolumeHealth | undefined;
  /** The round of the last write. All directories are probed together, once in each round. */
  round: number;
}

/** Periodically makes a small write in each directory, one at a time, and reports its result or that it hangs. */
export class StorageWatch {
  readonly #helper: DiskHelper;
  readonly #clock: Clock;
  readonly #watched: () => readonly Watched[];
  readonly #onChange: (what: string) => void;
  readonly #volumes = new Map<string, Volume>();
  #cancelTimer: CancelTimer | undefined;
  #lastReported = '';
  #round = 0;
  #nextRoundMs = Number.NEGATIVE_INFINITY;
  #isClosed = false;

  constructor(helper: DiskHelper, clock: Clock, watched: () => readonly Watched[], onChange: (what: string) => void) {
    this.#helper = helper;
    this.#clock = clock;
    this.#watched = watched;
    this.#onChange = onChange;
    this.tick();
  }

  health(): Seen<readonly VolumeHealth[]> {
    const nowMs = this.#clock.bootMs();
    if (nowMs - (this.#helper.silentSinceMs ?? nowMs) > SLOW_MS) return unknown('the disk helper is not running');
    const all = [...this.#volumes.values()].map((volume) => this.#healthOf(volume, nowMs));
    return seen(
      all.filter((one) => one !== undefined),
      nowMs,
    );
  }

  /** Whether calls on the data directory are known to hang. */
  isStalled(): boolean {
    const { value } = this.health() as { value?: readonly VolumeHealth[] };
    return value?.some(({ use, state }) => use === 'data' && state === 'stalled') === true;
  }

  close(): void {
    this.#isClosed = true;
    this.#cancelTimer?.();
  }

  /** Starts the writes that are due. Call it when the watched directories have changed. */
  tick(): void {
    if (this.#isClosed) return;
    this.#helper.check();
    const nowMs = this.#clock.bootMs();
    if (nowMs >= this.#nextRoundMs - EARLY_MS) {
      this.#round += 1;
      this.#nextRoundMs = nowMs + EVERY_MS;
    }
    const wanted = this.#watched();
    for (const key of this.#volumes.keys()) if (!wanted.some((one) => keyOf(one) === key)) this.#volumes.delete(key);
    for (const watched of wanted) this.#consider(watched);
    this.#reportChange();
    this.#tickIn(Math.min(LOOK_MS, this.#nextRoundMs - nowMs));
  }

  #tickIn(delayMs: number): void {
    this.#cancelTimer?.();
    if (!this.#isClosed) this.#cancelTimer = this.#clock.after(delayMs, () => this.tick());
  }

  #consider(watched: Watched): void {
    const key = keyOf(watched);
    const volume = this.#volumes.get(key) ?? { watched, sentMs: undefined, last: undefined, round: 0 };
    this.#volumes.set(key, volume);
    if (volume.sentMs === undefined && volume.round < this.#round) void this.#probe(volume, watched);
  }

  async #probe(volume: Volume, watched: Watched): Promise<void> {
    volume.sentMs = this.#clock.bootMs();
    volume.round = this.#round;
    const result = await this.#helper.write(watched.path);
    volume.sentMs = undefined;
    if (result !== undefined) volume.last = this.#judge(volume, watched, result);
    this.#reportChange();
    const isRoundOver = [...this.#volumes.values()].every(
      ({ sentMs, round }) => sentMs === undefined && round === this.#round,
    );
    if (isRoundOver && result !== undefined) this.#tickIn(this.#nextRoundMs - this.#clock.bootMs());
  }

  #judge({ last }: Volume, { use, path, isOptional }: Watched, result: WriteProbe): VolumeHealth | undefined {
    if (isOptional && (result.code === 'ENOENT' || result.code === 'ENOTDIR')) return undefined;
    const state = stateOf(result);
    const sinceMs = last?.state === state ? last.sinceMs : this.#clock.bootMs();
    return {
      use,
      path,
      state,
      sinceMs,
      freeBytes: result.freeBytes,
      why: state === 'failing' ? result.why : undefined,
    };
  }

  #healthOf({ watched, sentMs, last }: Volume, nowMs: number): VolumeHealth | undefined {
    // If the helper itself was stalled, the delay says nothing about the disk.
    const isOverdue =
      sentMs !== undefined && nowMs - sentMs > SLOW_MS && this.#helper.lastMessageMs > sentMs + SLOW_MS / 2;
    if (!isOverdue) return last;
    const { use, path } = watched;
    return { use, path, state: 'stalled', sinceMs: sentMs, freeBytes: last?.freeBytes, why: undefined };
  }

  #reportChange(): void {
    const found = this.health();
    const text = found.kind === 'seen' ? found.value.map(({ use, state }) => `${use} ${state}`).join() : '';
    if (text === this.#lastReported) return;
    this.#lastReported = text;
    this.#onChange('the state of the storage changed');
  }
}

function keyOf({ use, path }: Watched): string {
  return `${use} ${path}`;
}

function stateOf({ code, freeBytes }: WriteProbe): VolumeState {
  if (code === 'EROFS') return 'readOnly';
  if (code === 'ENOSPC' || code === 'EDQUOT') return 'full';
  if (code !== undefined) return 'failing';
  return freeBytes !== undefined && freeBytes < ROOM_BYTES ? 'full' : 'ok';
}
