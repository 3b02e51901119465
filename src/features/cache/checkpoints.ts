// Writes the primary's dirty pages before a planned stop, and watches what that costs the disk's other users.
import { open, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { STEP_MS } from '../../client/operations/preparation-api.ts';
import { reasonOf } from '../../core/basics/thrown.ts';
import { durationText } from '../../core/model/units.ts';
import { deadlineIn, pause } from '../../system/deadline.ts';
import type { FeatureContext, LocalMember, Query } from '../feature.ts';
import { type CheckpointRound, hasConverged, longPauseText, needsAnother } from './checkpoint-rounds.ts';
import { fillSegment } from './fill-segment.ts';
import { isNeverSync } from '../../core/model/sync-tags.ts';
import { isNeverLeader } from '../../core/model/tags.ts';

const POSITION = `select pg_current_wal_insert_lsn() - '0/0' as bytes`;
const WRITE_EVERY_MS = 500;

export class Checkpoints {
  readonly #context: FeatureContext<'cache'>;
  readonly #member: LocalMember;
  readonly #testFile: string;
  #rounds: readonly CheckpointRound[] = [];
  #isFilling = false;

  constructor(context: FeatureContext<'cache'>, member: LocalMember) {
    this.#context = context;
    this.#member = member;
    this.#testFile = join(context.dir, 'write-test');
  }

  get progress(): string {
    if (this.#isFilling) return 'filling the WAL segment, at the pace of the standbys';
    const last = this.#rounds.at(-1);
    return `checkpoint ${this.#rounds.length + 1}${last ? `, after one of ${durationText(last.tookMs)}` : ''}`;
  }

  /** Returns why the shutdown may still take long. After `signal`, PostgreSQL finishes the checkpoint that it has begun. */
  async run(signal: AbortSignal): Promise<string | undefined> {
    if (this.#member.status()?.isPrimary !== true) return 'it is not the primary';
    this.#rounds = [];
    this.#isFilling = false;
    // A commit overwrites blocks that exist. If this fails, so does the measurement, which reports it.
    await writeFile(this.#testFile, '\n', { flush: true }).catch(() => undefined);
    await this.#member.sql({ timeoutMs: STEP_MS, signal }, async (query) => {
      while (needsAnother(this.#rounds)) this.#rounds = [...this.#rounds, await this.#round(query)];
    });
    this.#context.log.log('INFO', 'ran checkpoints before a planned stop', {
      durations_ms: this.#rounds.map(({ tookMs }) => Math.round(tookMs)).join(),
      longest_stall_ms: Math.round(Math.max(...this.#rounds.map(({ stallMs }) => stallMs))),
    });
    // Under heavier writes, the pages that become dirty meanwhile would cost more than this saves.
    if (hasConverged(this.#rounds)) await this.#fill(signal);
    return longPauseText(this.#rounds);
  }

  async #fill(signal: AbortSignal): Promise<void> {
    const { view } = this.#context.cluster();
    // In maintenance mode, an operator may rely on a server that nothing writes to.
    if (view?.config.value?.paused !== false) return;
    this.#isFilling = true;
    // A distant copy that can be neither the successor nor its synchronous standby does not set the pace.
    const isSynchronous = view.sync.value.leader !== undefined;
    const members = view.members
      .filter(({ data: { tags } }) => !isNeverLeader(tags) || (isSynchronous && !isNeverSync(tags)))
      .map(({ name }) => name);
    await fillSegment(this.#member, members, signal).catch((error: unknown) =>
      this.#context.log.log('WARNING', `cannot fill the WAL segment: ${reasonOf(error)}; the planned stop continues`),
    );
  }

  async #round(query: Query): Promise<CheckpointRound> {
    const { clock, log } = this.#context;
    const position = async (): Promise<number> => Number((await query(POSITION))[0]?.['bytes']);
    const before = await position();
    const startedMs = clock.bootMs();
    const ended = new AbortController();
    const stall = this.#longestWriteMs(ended.signal).catch((error: unknown) => {
      log.log('WARNING', `cannot measure the disk's latency during a checkpoint: ${reasonOf(error)}`);
      return 0;
    });
    await query('CHECKPOINT').finally(() => ended.abort());
    return { tookMs: clock.bootMs() - startedMs, walBytes: (await position()) - before, stallMs: await stall };
  }

  /** Writes as a commit does, until `signal`. The state directory is normally on the data's disk. */
  async #longestWriteMs(signal: AbortSignal): Promise<number> {
    const { clock } = this.#context;
    const file = await open(this.#testFile, 'r+');
    try {
      for (let longestMs = 0; ;) {
        await pause(WRITE_EVERY_MS, deadlineIn(clock, WRITE_EVERY_MS, signal));
        if (signal.aborted) return longestMs;
        const startedMs = clock.bootMs();
        await file.write('\n', 0);
        await file.datasync();
        longestMs = Math.max(longestMs, clock.bootMs() - startedMs);
      }
    } finally {
      await file.close();
    }
  }
}
