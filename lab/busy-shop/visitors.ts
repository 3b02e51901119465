// Pooled requests that arrive at a fixed rate through the virtual IP, and how well they are served.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { PACKAGE_ROOT } from '../../src/local/paths.ts';
import { holdsWithin } from '../../src/local/wait.ts';
import type { DriverClient } from '../drivers/client.ts';
import { type DriverLab, VIRTUAL_IP } from '../drivers/driver-lab.ts';

const PROGRAM = join(PACKAGE_ROOT, 'lab/busy-shop/visitors-main.mjs');
const SLOW_MS = 500;
const CALM_MEDIAN_MS = 100;

export interface Visit {
  /** The arrival, as Date.now() counts it. */
  readonly wallMs: number;
  /** For a request that still runs, the wait so far. */
  readonly waitMs: number;
  /** The insert alone. */
  readonly commitMs?: number;
  /** The id of an acknowledged row. */
  readonly order?: string;
  readonly error?: string;
}

export interface Traffic {
  readonly products: number;
  /** A background job updates the table `stock`. Its statements do not count as requests. */
  readonly stock: { readonly rows: number; readonly rowsPerSecond: number } | undefined;
}

/** Counts the seconds in which over a tenth of the arriving requests failed or were slow. */
export function badSeconds(visits: readonly Visit[]): number {
  const seconds = new Map<number, { all: number; bad: number }>();
  for (const { wallMs, waitMs, error } of visits) {
    const second = Math.floor(wallMs / 1_000);
    const { all, bad } = seconds.get(second) ?? { all: 0, bad: 0 };
    seconds.set(second, { all: all + 1, bad: bad + Number(error !== undefined || waitMs > SLOW_MS) });
  }
  return [...seconds.values()].filter(({ all, bad }) => bad > all / 10).length;
}

export function startOfSecond(wallMs: number): number {
  return wallMs - (wallMs % 1_000);
}

export class Visitors {
  readonly #client: DriverClient;
  readonly #startWallMs = Date.now();

  static async start(lab: DriverLab, traffic: Traffic): Promise<Visitors> {
    const { app, caFile, dir, password } = lab.cluster;
    const settings = JSON.stringify({ ...traffic, host: VIRTUAL_IP, ca: readFileSync(caFile, 'utf8') });
    const command = [...app.launchPrefix, process.execPath, PROGRAM, settings];
    return new Visitors(await lab.start({ name: 'visitors', command, dir, env: { PGPASSWORD: password } }));
  }

  private constructor(client: DriverClient) {
    this.#client = client;
  }

  since(wallMs: number): Promise<readonly Visit[]> {
    return this.#ask(String(wallMs));
  }

  /** Waits until the last `forMs` had no bad second and a low median. Returns false at the deadline. */
  becomeCalm(forMs: number, withinMs: number): Promise<boolean> {
    return holdsWithin(async () => {
      await sleep(Math.max(500, this.#startWallMs + forMs - Date.now()));
      const visits = await this.since(startOfSecond(Date.now() - forMs));
      const quick = visits.filter(({ waitMs }) => waitMs < CALM_MEDIAN_MS);
      return badSeconds(visits) === 0 && quick.length > visits.length / 2;
    }, withinMs);
  }

  /** Waits for the requests that still run, and returns all since the start. */
  stop(): Promise<readonly Visit[]> {
    return this.#ask('stop').finally(() => this.#client.stop());
  }

  async #ask(line: string): Promise<readonly Visit[]> {
    return JSON.parse(await this.#client.request(line)) as Visit[];
  }
}
