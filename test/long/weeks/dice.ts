// The random numbers and the calendar of a generated week. Time counts slices from a Monday's midnight.
import { Chance } from '../../../sim/time/chance.ts';
import { MINUTE_MS } from '../../../src/core/basics/magnitudes.ts';
import { SLICE_MS } from '../../../src/features/history/tiers.ts';

export const SLICE_S = SLICE_MS / 1_000;
export const MINUTE = MINUTE_MS / SLICE_MS;
export const HOUR = 60 * MINUTE;
export const DAY = 24 * HOUR;
export const WEEK = 7 * DAY;

export class Dice extends Chance {
  /** Each order of magnitude is equally likely. */
  magnitude(low: number, high: number): number {
    return low * (high / low) ** this.next();
  }

  normal(): number {
    return Math.sqrt(this.wait(2)) * Math.cos(2 * Math.PI * this.next());
  }

  /** The number of independent events with this mean. */
  events(mean: number): number {
    if (mean <= 0) return 0;
    if (mean > 30) return Math.max(0, Math.round(mean + Math.sqrt(mean) * this.normal()));
    let count = 0;
    for (let time = this.wait(1); time < mean; time += this.wait(1)) count += 1;
    return count;
  }
}

/** How many of `perSlice` regular events fall into this slice. */
export function ticks(now: number, perSlice: number): number {
  return Math.floor((now + 1) * perSlice) - Math.floor(now * perSlice);
}

/** Returns whether a slice is in one of the periods that begin about every `every` slices. Call it for each slice, in order. */
export function nowAndThen(dice: Dice, every: number, shortest: number, longest: number): (now: number) => boolean {
  let from = 0;
  let to = 0;
  return (now) => {
    if (now >= to) {
      from = now + Math.ceil(dice.wait(every));
      to = from + dice.integer(shortest, longest);
    }
    return now >= from;
  };
}

export function timeText(now: number): string {
  return `day ${1 + Math.floor(now / DAY)}, ${new Date((now % DAY) * SLICE_MS).toISOString().slice(11, 19)}`;
}
