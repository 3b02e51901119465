// What happens beside the shop in a healthy week.
import { DAY, type Dice, HOUR, MINUTE, nowAndThen, SLICE_S, ticks, WEEK } from './dice.ts';
import type { Refused, Server, Statement } from './server.ts';
import { type Shop, SHOP_ADDRESS, SHOP_USER } from './shop.ts';

export interface Neighbor {
  readonly name: string;
  /** The user of a job or of workers. The end of their work is a pattern of its own. */
  readonly user?: string;
  /** Its statements in a busy slice, if they can be many. */
  readonly calls?: number;
  /** Its refused logins, and their number in a slice. */
  readonly refusals?: readonly [cause: Refused['cause'], count: number];
  /** It is called for each slice, in order. */
  readonly act: (now: number, server: Server) => void;
}

function exporter(every: number): Neighbor {
  const statement = { user: 'exporter', text: 'metrics' };
  return {
    name: `an exporter every ${every * SLICE_S} s`,
    act: (now, server) => server.run(statement, 20 * ticks(now, 1 / every), 1),
  };
}

/** Jobs start at a full five minutes, so they often coincide. */
function schedule(dice: Dice, period: number, longest: number): (now: number) => boolean {
  const start = 5 * MINUTE * dice.integer(0, period / (5 * MINUTE) - 1);
  const length = dice.magnitude(1, longest);
  let end = 0;
  return (now) => {
    if (now % period === start) end = now + length * dice.between(0.8, 1.2);
    return now < end;
  };
}

/** If a user's traffic ends abruptly while a parallel job of that user runs, the job seems to have taken its connections. */
function cronJob(dice: Dice, index: number, endsAbruptly: boolean): Neighbor {
  const period = dice.oneOf(5 * MINUTE, HOUR, DAY, DAY, WEEK);
  const isRunning = schedule(dice, period, Math.min(period / 3, 4 * HOUR));
  const kind = dice.oneOf('loop', 'batch', 'report');
  const workers = dice.integer(1, 8);
  const calls = dice.magnitude(20, 2e4);
  const sharesUser = dice.happens(0.5) && (kind === 'loop' || !endsAbruptly);
  const statement = { user: sharesUser ? SHOP_USER : `job${index}`, text: `job ${index}` };
  const work = {
    loop: (server: Server) => server.run(statement, dice.events(calls), 0.3),
    batch: (server: Server) => server.run(statement, 5 * workers, 2_000),
    report: (server: Server) => server.hang(statement, workers, 'Old'),
  }[kind];
  return {
    user: statement.user,
    calls: kind === 'loop' ? calls : 0,
    name: `a ${kind} of ${statement.user} every ${period / MINUTE} minutes`,
    act: (now, server) => (isRunning(now) ? work(server) : undefined),
  };
}

export interface Workers {
  readonly user: string;
  readonly count: number;
  /** How they wait when their queue is empty: in the application, in pg_sleep, inside their polling function, or with LISTEN. */
  readonly style: 'poll' | 'sleep' | 'long poll' | 'listen';
  readonly pauseS: number;
}

export function awaitTasks({ user, count, style, pauseS }: Workers, now: number, server: Server): void {
  const fetch = { user, text: 'fetch task' };
  const polls = count * ticks(now, SLICE_S / pauseS);
  if (style === 'poll' || style === 'sleep') server.run(fetch, polls, 0.1);
  if (style === 'sleep') server.sleep({ user, text: 'sleep' }, polls, count, 1_000 * pauseS);
  if (style === 'long poll') server.sleep(fetch, polls, count, 1_000 * pauseS);
}

function queueWorkers(dice: Dice): Neighbor {
  const workers: Workers = {
    user: dice.oneOf(SHOP_USER, 'worker'),
    count: dice.integer(2, 16),
    style: dice.oneOf('poll', 'sleep', 'sleep', 'long poll', 'listen'),
    pauseS: dice.oneOf(0.5, 1, 5, 10, 30),
  };
  const period = dice.oneOf(15 * MINUTE, HOUR, HOUR, DAY);
  const busy = period * dice.between(0.1, 0.6);
  const tasks = dice.magnitude(50, 5_000);
  const statements = ['fetch task', 'finish task'].map((text) => ({ user: workers.user, text }));
  return {
    user: workers.user,
    calls: 2 * tasks,
    name: `${workers.count} workers of ${workers.user} that ${workers.style} for ${workers.pauseS} s`,
    act(now, server) {
      if (now % period >= busy) return awaitTasks(workers, now, server);
      for (const statement of statements) server.run(statement, dice.events(tasks), 1);
    },
  };
}

function forgottenJob(dice: Dice, { isDirect }: Shop): Neighbor {
  const [user, cause] = dice.oneOf<[string, Refused['cause']]>([SHOP_USER, 'password'], ['dropped', 'unknown user']);
  const refused = { user, cause, isDirect, address: dice.oneOf(SHOP_ADDRESS, '10.0.0.9') };
  const from = dice.integer(HOUR, 5 * DAY);
  const retryS = dice.magnitude(0.5, 60);
  const period = dice.oneOf(0, 0, HOUR, DAY);
  const isRunning = period === 0 ? () => true : schedule(dice, period, 15 * MINUTE);
  return {
    refusals: [cause, SLICE_S / retryS],
    name: `a forgotten job of ${user} that retries after ${retryS.toFixed(1)} s, every ${period / MINUTE} minutes`,
    act: (now, server) => server.refuse(refused, isRunning(now) && now >= from ? ticks(now, SLICE_S / retryS) : 0),
  };
}

function scanner(dice: Dice, { isDirect }: Shop): Neighbor {
  const isScanning = nowAndThen(dice, dice.magnitude(HOUR, DAY), 1, 10 * MINUTE);
  const cause = dice.oneOf<Refused['cause']>('unknown user', 'no TLS');
  const attempts = dice.magnitude(1, 100);
  return {
    refusals: [cause, attempts],
    name: `a scanner with ${cause}`,
    act(now, server) {
      const address = `192.0.2.${Math.floor(now / HOUR) % 250}`;
      if (isScanning(now)) server.refuse({ user: 'admin', address, cause, isDirect }, dice.events(attempts));
    },
  };
}

/** A migration runs as its own user. The shop then restarts, which takes up to 90 s. */
function deploys(dice: Dice, shop: Shop): Neighbor {
  const every = dice.magnitude(4 * HOUR, WEEK);
  const migration: Statement = { user: 'migrate', text: 'backfill' };
  let from = 0;
  let migrated = 0;
  let restarted = 0;
  return {
    name: `a deploy every ${Math.round(every / HOUR)} hours`,
    act(now, server) {
      if (now >= restarted) {
        from = now + 30 * MINUTE + Math.ceil(dice.wait(every));
        migrated = from + dice.oneOf(0, 1, Math.round(dice.magnitude(1, 30 * MINUTE)));
        restarted = migrated + dice.oneOf(0, dice.integer(1, 9));
      }
      if (now >= from && now < migrated) server.run(migration, dice.events(2_000), 2);
      shop.isPaused = now >= migrated && shop.outage === undefined;
    },
  };
}

function operator(dice: Dice): Neighbor {
  const isTyping = nowAndThen(dice, DAY, MINUTE, 20 * MINUTE);
  const user = dice.oneOf(SHOP_USER, 'alice');
  return {
    name: `typos in psql as ${user}`,
    act(now, server) {
      if (!isTyping(now)) return;
      server.run({ user, text: 'count orders' }, dice.events(0.3), 20);
      server.fail({ user, text: 'count odrers' }, dice.events(0.2), 'relation "odrers" does not exist');
    },
  };
}

export function neighborsOf(shop: Shop, dice: Dice): readonly Neighbor[] {
  const workers = dice.happens(0.5) && queueWorkers(dice);
  const endsAbruptly = shop.pagesAt(6 * DAY) === 0 || (workers !== false && workers.user === SHOP_USER);
  const all = [
    dice.happens(0.5) && exporter(dice.oneOf(1.5, MINUTE, 5 * MINUTE)),
    ...Array.from({ length: dice.integer(0, 3) }, (_, index) => cronJob(dice, index, endsAbruptly)),
    workers,
    dice.happens(0.5) && forgottenJob(dice, shop),
    dice.happens(0.4) && scanner(dice, shop),
    dice.happens(0.8) && deploys(dice, shop),
    dice.happens(0.5) && operator(dice),
  ];
  return all.filter((neighbor) => neighbor !== false);
}
