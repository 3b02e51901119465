// A replica's side of warming: when it asks for the primary's list, reads it, checks that the pages have stayed, and backs off.
import { freemem } from 'node:os';
import { periodic } from '../../api/client.ts';
import { reasonOf } from '../../core/basics/thrown.ts';
import type { Member } from '../../core/model/cluster.ts';
import { durationText, sizeText } from '../../core/model/units.ts';
import { memoryBytes } from '../../postgres/access/processes/memory.ts';
import type { FeatureContext, LocalMember } from '../feature.ts';
import type { CacheStatus } from './api.ts';
import { isLikelySuccessor, isReplayBehind, sourceFor } from './duty.ts';
import { type BufferList, fetchList } from './fetch-list.ts';
import type { Priority } from './pace.ts';
import { pageReader, type ReadPages } from './page-reader.ts';
import { pageCount } from './page-set.ts';
import { WarmPages } from './warm-pages.ts';

/** Leaves a new primary to its waiting clients first. */
const SETTLE_MS = 9_000;
const ROUND_MS = 60_000;
/** The waits after repeated evictions. Pages that stay for `STAYED_MS` restart the list. */
const BACKOFF_MS = [0, 600_000, 3_600_000, 21_600_000];
const STAYED_MS = 3_600_000;
/** A primary whose queries use fewer pages in a second is idle. Monitoring alone stays below this. */
const IDLE_PAGES = 500;
/** Each attempt waits a few seconds for the primary's listing. */
const FETCHES_MAX = 100;

interface Round {
  readonly source: Member;
  readonly stopped: AbortController;
  /** A switchover waits for it. */
  readonly isUrgent: boolean;
}

export class Warmer {
  readonly #context: FeatureContext<'cache'>;
  readonly #member: LocalMember;
  readonly #readerOf: typeof pageReader;
  readonly #pages = new WarmPages();
  #list: (BufferList & { readonly atMs: number }) | undefined;
  #outcome: Pick<CacheStatus, 'state' | 'reason'> = { state: 'starting' };
  #running: { readonly round: Round; readonly ended: Promise<void> } | undefined;
  #term: number | undefined;
  /** Of the switchover that waits. It also hurries a round that was already running. */
  #waiter: AbortSignal | undefined;
  #nextMs = 0;
  #evictions = 0;
  #filledMs = 0;

  constructor(context: FeatureContext<'cache'>, member: LocalMember, readerOf = pageReader) {
    this.#context = context;
    this.#member = member;
    this.#readerOf = readerOf;
    context.onChange(() => {
      const round = this.#running?.round;
      if (round !== undefined && this.#source(round.isUrgent)?.name !== round.source.name) round.stopped.abort();
    });
    context.onStop(() => this.#running?.round.stopped.abort());
  }

  status(): CacheStatus {
    const none = { wanted_bytes: 0, read_bytes: 0 };
    if (!this.#context.settings().warms) return { state: 'off', ...none };
    if (this.#member.status()?.isPrimary === true) return { state: 'primary', ...none };
    if (this.#running === undefined && this.#source(false) === undefined) return { state: 'unused', ...none };
    return { ...this.#outcome, wanted_bytes: this.#wantedBytes(), read_bytes: this.#pages.readBytes };
  }

  /** Does what is due, which can take an hour. Call it every few seconds. */
  async review(): Promise<void> {
    const nowMs = this.#context.clock.bootMs();
    const term = this.#context.cluster().view?.leader?.term;
    if (this.#running !== undefined) return;
    if (term !== this.#term) {
      this.#term = term;
      this.#nextMs = nowMs + SETTLE_MS;
      this.#outcome = { state: 'starting' };
    }
    const source = nowMs >= this.#nextMs ? this.#source(false) : undefined;
    if (source !== undefined) await this.#run({ source, stopped: new AbortController(), isUrgent: false });
  }

  /** Warms this member for a switchover, even during a backoff. Returns why it is not warm. */
  async warmNow(signal: AbortSignal): Promise<string | undefined> {
    this.#waiter = signal;
    try {
      while (this.#running !== undefined) await this.#running.ended;
      return await this.#runUrgently(signal);
    } finally {
      if (this.#waiter === signal) this.#waiter = undefined;
    }
  }

  async #runUrgently(signal: AbortSignal): Promise<string | undefined> {
    if (!this.#context.settings().warms || signal.aborted) return undefined;
    const source = this.#source(true);
    const stopped = new AbortController();
    if (source === undefined) return 'it does not follow the primary';
    signal.addEventListener('abort', () => stopped.abort());
    await this.#run({ source, stopped, isUrgent: true });
    return stopped.signal.aborted ? 'its warming was interrupted' : this.#outcome.reason;
  }

  #priority(): Priority {
    if (isReplayBehind(this.#context.name, this.#context.cluster().view)) return 'yielding';
    return this.#waiter?.aborted === false ? 'urgent' : 'usual';
  }

  #source(isUrgent: boolean): Member | undefined {
    const { view } = this.#context.cluster();
    const { name } = this.#context;
    if (view === undefined || !this.#context.settings().warms) return undefined;
    const isExpected = isUrgent || (view.config.value?.paused !== true && isLikelySuccessor(name, view));
    return isExpected ? sourceFor(name, view) : undefined;
  }

  #run(round: Round): Promise<void> {
    this.#running = { round, ended: this.#attempt(round) };
    return this.#running.ended;
  }

  async #attempt(round: Round): Promise<void> {
    const { clock, log } = this.#context;
    const before = this.#outcome.reason;
    const waitMs = await this.#warm(round).catch((error: unknown) => {
      const isStopped = round.stopped.signal.aborted;
      this.#outcome = isStopped ? { state: 'starting' } : { state: 'backoff', reason: reasonOf(error) };
      return isStopped ? SETTLE_MS : ROUND_MS;
    });
    this.#running = undefined;
    this.#nextMs = clock.bootMs() + waitMs;
    const { state, reason } = this.#outcome;
    if (state === 'backoff' && reason !== before) log.log('WARNING', `cannot warm the cache: ${reason}`);
  }

  /** Returns the time until the next round. */
  async #warm(round: Round): Promise<number> {
    const { clock } = this.#context;
    const before = this.#list;
    const list = (this.#list = { ...(await this.#fetch(round)), atMs: clock.bootMs() });
    const isIdle =
      before?.id === list.id && list.pageUses - before.pageUses < (IDLE_PAGES * (list.atMs - before.atMs)) / 1_000;
    if (isIdle && !round.isUrgent && this.#outcome.state === 'warm') return ROUND_MS;
    const read = this.#readerOf({
      dataDir: this.#member.dataDir,
      clock,
      pageBytes: list.pageBytes,
      signal: round.stopped.signal,
      priority: () => this.#priority(),
    });
    const backoffMs = (await this.#pages.check(read)) || round.isUrgent ? 0 : this.#noteEviction();
    if (backoffMs === 0) return this.#fill(list, read).then(() => ROUND_MS);
    const reason = `the pages do not stay in memory; trying again in ${durationText(backoffMs)}`;
    this.#outcome = { state: 'backoff', reason };
    return backoffMs;
  }

  async #fetch({ source, isUrgent, stopped }: Round): Promise<BufferList> {
    const client = { callApi: periodic(this.#context.callApi) };
    for (let tries = 0; tries < FETCHES_MAX; tries += 1) {
      const list = await fetchList(client, source, { known: this.#list, isUrgent });
      stopped.signal.throwIfAborted();
      if (list !== undefined) return list;
    }
    throw new Error(`${source.name} has not finished listing its buffers`);
  }

  async #fill(list: BufferList, read: ReadPages): Promise<void> {
    const { clock, log } = this.#context;
    const startedMs = clock.bootMs();
    const isFirst = this.#pages.isEmpty || this.#outcome.state !== 'warm';
    if (isFirst) this.#outcome = { state: 'warming' };
    // The available memory includes the kernel's cache. The other half stays with this member's own queries.
    await this.#pages.follow(list, Math.min(freemem(), memoryBytes().all) / 2, read);
    const bytes = this.#pages.readBytes;
    const wanted = this.#wantedBytes();
    const reason = `its memory has room for only ${sizeText(bytes)} of ${sizeText(wanted)}`;
    this.#outcome = { state: 'warm', ...(bytes < wanted && { reason }) };
    if (!isFirst) return;
    this.#filledMs = clock.bootMs();
    log.log('INFO', "read the primary's cached pages", { bytes, duration_ms: Math.round(this.#filledMs - startedMs) });
  }

  /** Returns the backoff. */
  #noteEviction(): number {
    if (this.#context.clock.bootMs() - this.#filledMs > STAYED_MS) this.#evictions = 0;
    this.#evictions = Math.min(this.#evictions + 1, BACKOFF_MS.length);
    return BACKOFF_MS[this.#evictions - 1] ?? 0;
  }

  #wantedBytes(): number {
    return this.#list === undefined ? 0 : pageCount(this.#list.files) * this.#list.pageBytes;
  }
}
