// Lets a wait for members outlast its limit while they recover or catch up (docs/adr/0027).
import { SLOW_WORK_MS } from '../../core/model/long-work.ts';
import { sizeText } from '../../core/model/units.ts';
import type { MemberStatus } from './status.ts';

/** A healthy standby's lag varies by less than this. */
const BEHIND_BYTES = 16_777_216n;
/** Bursts of writes interrupt the gain, and an agent reads its position only once per `loop_wait`. */
const GAINING_MS = 30_000;

/** A time limit that does not run during progress. It is not reset, so work that keeps starting over still uses it up. */
export class WaitLimit {
  readonly #latestEndMs: number;
  #endMs: number;
  #checkedMs: number;

  constructor(nowMs: number, limitMs: number) {
    this.#checkedMs = nowMs;
    this.#endMs = nowMs + limitMs;
    this.#latestEndMs = this.#endMs + SLOW_WORK_MS;
  }

  /** `hasAdvanced` is about the time since the previous call. */
  isOver(nowMs: number, hasAdvanced: boolean): boolean {
    if (hasAdvanced) this.#endMs = Math.min(this.#endMs + nowMs - this.#checkedMs, this.#latestEndMs);
    this.#checkedMs = nowMs;
    return nowMs > this.#endMs;
  }
}

interface Probed {
  readonly name: string;
  readonly status?: MemberStatus | undefined;
}

/** Compares the successive statuses of members during one wait. */
export class MemberProgress {
  readonly #closest = new Map<string, { readonly lag: bigint; readonly atMs: number }>();

  /** Describes the first member that is making progress, if any is. */
  note(members: readonly Probed[], leaderLsn: bigint | undefined, nowMs: number): string | undefined {
    const texts = members.flatMap((member) => {
      const text = this.#progressOf(member, leaderLsn, nowMs);
      return text === undefined ? [] : [`${member.name}: ${text}`];
    });
    return texts[0];
  }

  /** Replay counts only while it gains on the leader. */
  #progressOf({ name, status }: Probed, leaderLsn: bigint | undefined, nowMs: number): string | undefined {
    if (status?.work.isAdvancing === true) return status.work.text;
    if (status?.lsn === undefined || leaderLsn === undefined || status.lsn >= leaderLsn) {
      this.#closest.delete(name);
      return undefined;
    }
    const lag = leaderLsn - status.lsn;
    const before = this.#closest.get(name) ?? { lag, atMs: -Infinity };
    const closest = lag < before.lag ? { lag, atMs: nowMs } : before;
    this.#closest.set(name, closest);
    const isGaining = lag > BEHIND_BYTES && nowMs - closest.atMs < GAINING_MS;
    return isGaining ? `catching up (${sizeText(lag)} behind)` : undefined;
  }
}
