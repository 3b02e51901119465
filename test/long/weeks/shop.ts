// A shop whose traffic follows the calendar, and the outages that can be planted in it.
import { DAY, type Dice, HOUR, MINUTE, nowAndThen, SLICE_S, ticks, WEEK } from './dice.ts';
import type { Refused, Server, Statement } from './server.ts';

export const SHOP_USER = 'shop';
export const SHOP_ADDRESS = '10.0.0.5';

/** The share of the peak traffic. */
const CALENDARS = {
  'all day': () => 1,
  'with nights': (now, night) => night + (1 - night) * Math.sin((Math.PI * (now - 3 * HOUR)) / DAY) ** 2,
  'in office hours': (now) => Number(now % WEEK < 5 * DAY && now % DAY >= 8 * HOUR && now % DAY < 18 * HOUR),
  'off at weekends': (now) => Number(now % WEEK < 5 * DAY),
} satisfies Record<string, (now: number, night: number) => number>;
type Calendar = keyof typeof CALENDARS;

export interface Outage {
  /** The statement that fails, and PostgreSQL's message. */
  readonly error?: readonly [statement: 'page' | 'order' | 'refund', message: string];
  readonly refusal?: Refused['cause'];
  readonly stall?: 'lock' | 'slow' | 'reports';
}

interface Request extends Statement {
  readonly perPage: number;
  readonly meanMs: number;
}

const DUPLICATE = 'duplicate key value violates unique constraint "customers_email_key"';
const SLOW_MS = 2_000;

export class Shop {
  readonly name: string;
  readonly calendar: Calendar;
  readonly isDirect: boolean;
  /** A deploy or a failover has stopped it. */
  isPaused = false;
  outage: Outage | undefined;
  /** The requests that have failed or waited since the outage was planted. */
  harmed = 0;
  readonly #dice: Dice;
  readonly #peak: number;
  readonly #night: number;
  readonly #pool: number;
  readonly #requests: readonly Request[];
  readonly #duplicateShare: number;
  readonly #refundEvery: number;
  readonly #isCampaign: (now: number) => boolean;
  #drift = 0;

  constructor(dice: Dice) {
    this.#dice = dice;
    const pagesPerMinute = dice.magnitude(2, dice.oneOf(60, 6_000, 200_000));
    this.#peak = pagesPerMinute / MINUTE;
    this.calendar = dice.oneOf('all day', 'with nights', 'with nights', 'in office hours', 'off at weekends');
    this.#night = dice.magnitude(0.02, 0.5);
    this.#pool = dice.oneOf(5, 10, 20, 50);
    this.isDirect = dice.happens(0.25);
    const request = (text: string, perPage: number): Request => ({
      user: SHOP_USER,
      text,
      perPage,
      meanMs: dice.magnitude(0.05, pagesPerMinute > 6_000 ? 0.5 : 10),
    });
    const pages = Array.from({ length: dice.integer(1, 5) }, (_, n) => request(`page ${n}`, dice.integer(1, 4)));
    this.#requests = [
      request('page', 1),
      ...pages,
      request('order', dice.magnitude(0.005, 0.2)),
      request('signup', 0.02),
    ];
    this.#duplicateShare = dice.oneOf(0, 0.01, 0.3);
    this.#refundEvery = Math.round(dice.magnitude(MINUTE, 4 * HOUR));
    this.#isCampaign = nowAndThen(dice, 2 * DAY, 5 * MINUTE, HOUR);
    this.name = `${Math.round(pagesPerMinute)} pages a minute ${this.calendar}`;
  }

  /** The pages that it expects in a slice. */
  pagesAt(now: number): number {
    return this.#peak * CALENDARS[this.calendar](now, this.#night);
  }

  act(now: number, server: Server): void {
    const dice = this.#dice;
    this.#drift = 0.99 * this.#drift + 0.02 * dice.normal();
    const expected = this.pagesAt(now) * Math.exp(this.#drift) * (this.#isCampaign(now) ? 3 : 1);
    if (this.isPaused || expected === 0) return;
    const pages = dice.events(expected);
    const { refusal, stall } = this.outage ?? {};
    if (refusal === undefined && stall === undefined) return this.#serve(now, pages, server);
    this.harmed += pages;
    if (refusal === undefined) this.#stall(pages, server);
    else server.refuse({ user: SHOP_USER, address: SHOP_ADDRESS, cause: refusal, isDirect: this.isDirect }, pages);
  }

  #serve(now: number, pages: number, server: Server): void {
    const dice = this.#dice;
    // A checkpoint every five minutes slows everything down.
    const slowness = now % (5 * MINUTE) === 0 ? 3 : 1;
    for (const request of this.#requests) {
      const calls = request.perPage >= 1 ? pages * request.perPage : dice.events(pages * request.perPage);
      const duplicates = request.text === 'signup' ? Math.min(calls, dice.events(calls * this.#duplicateShare)) : 0;
      server.fail(request, duplicates, DUPLICATE);
      this.#call(request, calls - duplicates, request.meanMs * slowness, server);
    }
    this.#call({ user: SHOP_USER, text: 'refund' }, ticks(now, 1 / this.#refundEvery), 5, server);
    server.fail(
      { user: SHOP_USER, text: 'page' },
      dice.events(pages / 1e5),
      'canceling statement due to statement timeout',
    );
  }

  #call(statement: Statement, calls: number, meanMs: number, server: Server): void {
    const [broken, message = ''] = this.outage?.error ?? [];
    if (statement.text !== broken) return server.run(statement, calls, meanMs);
    this.harmed += calls;
    server.fail(statement, calls, message);
  }

  #stall(pages: number, server: Server): void {
    const page = { user: SHOP_USER, text: 'page' };
    const stall = this.outage?.stall;
    if (stall === 'lock') server.hang(page, Math.min(this.#pool, this.harmed), 'Lock');
    if (stall === 'reports') server.hang({ user: SHOP_USER, text: 'revenue' }, this.#pool, 'Old');
    if (stall !== 'slow') return;
    const served = Math.min(pages, Math.floor((this.#pool * SLICE_S * 1_000) / SLOW_MS));
    for (const request of this.#requests)
      server.run(request, Math.round(served * request.perPage), request.text === 'page' ? SLOW_MS : request.meanMs);
  }
}
