// The primary's side of warming. It lists its buffers when a replica asks, if they have changed and the last list has been paid for.
import { randomUUID } from 'node:crypto';
import { freemem } from 'node:os';
import { orAfter } from '../../client/time-limits.ts';
import { featureSettingsOf } from '../../config/features/feature-settings.ts';
import { PROBE_NAME } from '../../config/features/probe.ts';
import { reasonOf } from '../../core/basics/thrown.ts';
import { CACHE_ERRORS } from '../../errors/features/cache.ts';
import { KornakError } from '../../errors/kornak-error.ts';
import { readLayout } from '../checksums/layout.ts';
import type { FeatureContext, LocalMember } from '../feature.ts';
import { mayWrite } from '../probe/planned.ts';
import { createOwnDatabase } from '../probe/repair.ts';
import { PERIODIC_SQL, selectRow } from '../query.ts';
import type { Buffers, ListedFile } from './api.ts';
import { listBuffers, MEMORY_SHARE } from './list-buffers.ts';
import { pageCount } from './page-set.ts';

export interface BuffersRequest {
  /** The id of the list that the caller has. */
  readonly known?: string | undefined;
  readonly offset: number;
  /** A switchover is waiting. */
  readonly urgent: boolean;
}

interface Counters {
  readonly pageBytes: number;
  readonly buffersBytes: number;
  readonly allocations: number;
  readonly uses: number;
}

const TASK = 'the listing of shared buffers';
const LIST_MS = 300_000;
const ANSWER_MS = 3_000;
/** The pause after a listing, as a multiple of its duration. The usual one limits it to 0.5% of a core. */
export const REST_FACTOR = { usual: 200, urgent: 10 };
/** The most that a failed listing counts for, because it may only have waited. */
const FAILED_MS = 10_000;
/** A list is outdated once this share of its pages, and at least this number, have been loaded since. */
const CHANGE = { share: 0.02, pages: 256 };
const PART_CHARS = 2 ** 19;
const ENTRY_CHARS = 80;

/** The agent's database counts for a tenth, because monitoring alone uses hundreds of its pages in a second. */
const COUNTERS = `select current_setting('block_size')::int as "pageBytes", pg_stat_get_buf_alloc() as allocations,
  pg_size_bytes(current_setting('shared_buffers')) as "buffersBytes",
  (select sum(pg_stat_get_db_blocks_fetched(oid) / case datname when current_database() then 10 else 1 end)
    from pg_database where datname <> '${PROBE_NAME}') as uses`;

export class Lister {
  readonly #context: FeatureContext<'cache'>;
  readonly #member: LocalMember;
  #list: { readonly id: string; readonly allocations: number; readonly files: readonly ListedFile[] } | undefined;
  #last: { readonly endedMs: number; readonly tookMs: number; readonly failure: string | undefined } | undefined;
  #running: Promise<void> | undefined;

  constructor(context: FeatureContext<'cache'>, member: LocalMember) {
    this.#context = context;
    this.#member = member;
    context.onChange(() => {
      if (member.status()?.isLeader !== true) {
        this.#list = undefined;
        this.#last = undefined;
      }
    });
  }

  /** Throws KornakError if there is no list. */
  async answer({ known, offset, urgent }: BuffersRequest): Promise<Buffers> {
    const counters = await this.#counters();
    if (offset === 0 && this.#isDue(counters, urgent)) this.#running ??= this.#renew(counters);
    if (this.#running !== undefined) await orAfter(this.#running, ANSWER_MS, undefined);
    const empty = { id: null, page_bytes: counters.pageBytes, page_uses: counters.uses, files: [], next: null };
    if (this.#running !== undefined) return empty;
    if (this.#list === undefined) throw this.#refusal(this.#last?.failure ?? 'the cluster is under maintenance');
    const { id, files } = this.#list;
    return { ...empty, id, ...(id !== known && partOf(files, offset)) };
  }

  #counters(): Promise<Counters> {
    if (!this.#context.settings().warms) throw this.#refusal('warming is off there');
    if (this.#member.status()?.isPrimary !== true) throw this.#refusal('it is not the primary');
    return this.#member
      .sql(PERIODIC_SQL, (query) => selectRow<Counters>(query, COUNTERS))
      .catch((error: unknown) => Promise.reject(this.#refusal(reasonOf(error))));
  }

  #isDue({ allocations }: Counters, isUrgent: boolean): boolean {
    const list = this.#list;
    const { endedMs = 0, tookMs = 0 } = this.#last ?? {};
    const restMs = tookMs * REST_FACTOR[isUrgent ? 'urgent' : 'usual'];
    if (this.#context.clock.bootMs() < endedMs + restMs || !mayWrite(this.#context)) return false;
    if (list === undefined) return true;
    // The counter also falls, when the statistics are reset.
    return Math.abs(allocations - list.allocations) > Math.max(CHANGE.pages, CHANGE.share * pageCount(list.files));
  }

  async #renew({ allocations, buffersBytes }: Counters): Promise<void> {
    const { clock, log, signal } = this.#context;
    let startedMs: number | undefined;
    let failure: string | undefined;
    try {
      await this.#ensureDatabase();
      if (buffersBytes * MEMORY_SHARE > freemem() / 2) throw new Error('the machine has too little free memory');
      const layout = await readLayout(this.#member, TASK);
      const options = { database: PROBE_NAME, timeoutMs: LIST_MS, task: TASK, signal };
      const files = await this.#member.sql(options, (query) => {
        startedMs = clock.bootMs();
        return listBuffers(query, layout);
      });
      this.#list = { id: randomUUID(), allocations, files };
    } catch (error) {
      failure = reasonOf(error);
      if (this.#list !== undefined && failure !== this.#last?.failure)
        log.log('WARNING', `cannot list the buffers, so the replicas use the last list: ${failure}`);
    }
    const endedMs = clock.bootMs();
    const tookMs = Math.min(endedMs - (startedMs ?? endedMs), failure === undefined ? Infinity : FAILED_MS);
    this.#last = { endedMs, tookMs, failure };
    this.#running = undefined;
  }

  /** Leaves the database to the probe where that is on, so that the two do not collide. */
  async #ensureDatabase(): Promise<void> {
    const probe = featureSettingsOf(this.#context.sources(), 'probe');
    if (!('settings' in probe && probe.settings.isEnabled)) await createOwnDatabase(this.#member);
  }

  #refusal(detail: string): KornakError {
    return new KornakError(CACHE_ERRORS.noList({ member: this.#context.name, detail }));
  }
}

function partOf(files: readonly ListedFile[], offset: number): Pick<Buffers, 'files' | 'next'> {
  let end = offset;
  for (let chars = 0; end < files.length && chars < PART_CHARS; end += 1)
    chars += ENTRY_CHARS + (files[end]?.pages.length ?? 0);
  return { files: files.slice(offset, end), next: end < files.length ? end : null };
}
