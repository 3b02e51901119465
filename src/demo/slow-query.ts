// The demo's slow night: a shop looks up baskets, and then loses the index for that. The load history names the query.
import { existsSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import type { LoadReport } from '../features/history/model.ts';
import { installedVersions } from '../features/upgrade/data/programs.ts';
import type { Member } from '../local/cluster/member.ts';
import { deadlineIn } from '../system/deadline.ts';
import { PROCESS_CLOCK } from '../system/process-clock.ts';

export interface SlowQueryOptions {
  readonly report: (source: string, text: string) => void;
  readonly dashboardUrl: () => string | undefined;
}

const PREPARE = `
  CREATE TABLE IF NOT EXISTS baskets AS SELECT id, id % 50000 AS customer_id FROM generate_series(1, 200000) id;
  CREATE INDEX IF NOT EXISTS baskets_customer ON baskets (customer_id);
  ANALYZE baskets`;
const LOOKUP = 'SELECT count(*) FROM baskets WHERE customer_id = $1';
const SHOPPERS = 2;
const THINK_MS = 20;
const SQL_MS = 30_000;
/** The history's finest step. */
const STEP_MS = 10_000;
const SLOW_MS = 2 * STEP_MS;
const RECORDED_MS = 2_000;
const FIND_MS = 30_000;
/** Relative to the directory above PostgreSQL's programs. */
const LIBRARY_DIRS = ['lib', 'lib64', 'lib/postgresql', 'lib64/pgsql'];

/** Some distributions package it separately, and PostgreSQL does not start if a preloaded library is missing. */
export async function hasStatementsLibrary(): Promise<boolean> {
  const versions = await installedVersions(deadlineIn(PROCESS_CLOCK, FIND_MS));
  return versions.every(({ dir }) =>
    LIBRARY_DIRS.some((each) => existsSync(`${dir}/../${each}/pg_stat_statements.so`)),
  );
}

export class SlowQuery {
  readonly #options: SlowQueryOptions;
  readonly #stopped = new AbortController();
  #isRunning = false;

  constructor(options: SlowQueryOptions) {
    this.#options = options;
  }

  /** It runs in the background, so that the other keys still work. */
  start(leader: Member): void {
    const { report } = this.#options;
    if (this.#isRunning) return report('demo', 'drop-index: it is already running');
    this.#isRunning = true;
    const ended = new AbortController();
    const signal = AbortSignal.any([ended.signal, this.#stopped.signal]);
    void this.#run(leader, signal)
      .catch((error: unknown) => signal.aborted || report('demo', `drop-index: ${String(error)}`))
      .finally(() => {
        ended.abort();
        this.#isRunning = false;
      });
  }

  stop(): void {
    this.#stopped.abort();
  }

  async #run(leader: Member, signal: AbortSignal): Promise<void> {
    this.#options.report('you', 'drop-index: a shop starts to look up baskets, and will lose its index within 20 s');
    await leader.sql(PREPARE, [], SQL_MS);
    const shoppers = Array.from({ length: SHOPPERS }, () => shop(leader, signal));
    await Promise.race([...shoppers, this.#dropIndex(leader, signal)]);
  }

  async #dropIndex(leader: Member, signal: AbortSignal): Promise<void> {
    const { report, dashboardUrl } = this.#options;
    const startMs = Math.ceil(Date.now() / STEP_MS + 1) * STEP_MS;
    await sleep(startMs + RECORDED_MS / 2 - Date.now(), undefined, { signal });
    await leader.sql('DROP INDEX baskets_customer', [], SQL_MS);
    report('demo', 'DROP INDEX baskets_customer; watch the Performance page');
    await sleep(SLOW_MS + RECORDED_MS, undefined, { signal });
    const iso = (ms: number): string => new Date(ms).toISOString().replace('.000', '');
    const from = iso(startMs);
    const to = iso(startMs + SLOW_MS);
    const { code, stdout, stderr } = await leader.ctl('stats', 'load', '--since', from, '--until', to, '--json');
    if (code !== 0) throw new Error(stderr.split('\n')[0]);
    const [finding] = (JSON.parse(stdout) as LoadReport).findings;
    const url = dashboardUrl();
    const link = url && `${url}#/performance?from=${from}&to=${to}`;
    for (const line of [finding?.summary ?? 'no query stands out', finding?.query, link])
      if (line) report('stats', line);
  }
}

async function shop(leader: Member, signal: AbortSignal): Promise<void> {
  const client = leader.client(SQL_MS);
  try {
    await client.connect();
    for (let customer = 0; !signal.aborted; customer += 1) {
      await client.query(LOOKUP, [customer]);
      await sleep(THINK_MS);
    }
  } finally {
    await client.end();
  }
}
