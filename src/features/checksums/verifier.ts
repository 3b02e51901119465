// Runs this member's checksum passes, and keeps its record in etcd. See docs/adr/0069-checksum-passes.md.
import { isDeepStrictEqual } from 'node:util';
import { reasonOf } from '../../core/basics/thrown.ts';
import { backOffMs } from '../../core/model/back-off.ts';
import { sizeText } from '../../core/model/units.ts';
import { directoryId, hasChecksumFailures } from '../../postgres/observe/health/checksum-failures.ts';
import { recordPassDamage } from '../../postgres/observe/health/known-damage.ts';
import { deadlineIn, pause } from '../../system/deadline.ts';
import type { FeatureContext, HeldKey, LocalMember } from '../feature.ts';
import { DataFiles } from './data-files.ts';
import { readLayout } from './layout.ts';
import {
  afterRecheck,
  CHECKSUM_RECORD,
  type ChecksumRecord,
  dueForMs,
  includesPage,
  isPassDue,
  isPassLate,
  type Page,
  recordsIn,
  withDamage,
} from './record.ts';

/** The key that the one reading member holds. */
export const TURN = 'turn';

const TURN_TTL_MS = 60_000;
const RECHECK_MS = 60_000;
/** Each attempt reads again what the last one had not saved, and keeps the other members waiting. */
const RETRY_MS = { first: 600_000, max: 86_400_000 };
/** The head start of a member that has waited longer. It exceeds the time between two runs. */
const HEAD_START_MS = 7_000;
const SAVE_MS = 300_000;
const STALLED_MS = 600_000;
/** The waits before a suspect page is read again. A write in progress ends long before that. */
const CONFIRM_MS = [200, 3_000];
/** A small file counts as this much, so that the rate also limits the CPU time and the disk operations for opening files. */
const READ_BYTES_MIN = 192 * 1_024;
const SLEEP_MS_MIN = 50;
const FORGET_MS = 90 * 86_400_000;
/** These operations can last for weeks. */
const LASTING_KINDS = new Set(['import', 'migration', 'remote restore']);
/** On a large database, these can fill every day. A late pass runs beside them. */
const ROUTINE_KINDS = new Set(['backup', 'verify', 'expire', 'keep', 'drill', 'dump']);

export class Verifier {
  readonly #context: FeatureContext<'checksums'>;
  readonly #member: LocalMember;
  readonly #key: string;
  #turn: HeldKey | undefined;
  #progressMs = 0;
  #recheckAtMs = -Infinity;
  #retryAtMs = -Infinity;
  /** The passes that have failed in a row. */
  #failures = 0;

  constructor(context: FeatureContext<'checksums'>, member: LocalMember) {
    this.#context = context;
    this.#member = member;
    this.#key = `members/${context.name}`;
  }

  get #wallMs(): number {
    return Date.parse(this.#context.clock.wallAt());
  }

  get #record(): ChecksumRecord | undefined {
    return CHECKSUM_RECORD.safeParse(this.#context.keys.get(this.#key)?.value).data;
  }

  /** A pass gives way to other operations, to maintenance mode and to a failover. */
  #mayRead(record: ChecksumRecord): boolean {
    const context = this.#context;
    const { state, isPaused, leader } = this.#member.status() ?? {};
    const isCalm = state === 'running' && isPaused === false && leader !== undefined && context.cluster().isCurrent;
    if (!isCalm || context.signal.aborted || !context.settings().isEnabled) return false;
    const running = context.operations.list().filter((each) => each.state === 'running');
    return running.every(
      ({ kind }) => LASTING_KINDS.has(kind) || (ROUTINE_KINDS.has(kind) && isPassLate(record, this.#wallMs)),
    );
  }

  /** Does what is due, which can take days. Call it every few seconds. */
  async run(): Promise<void> {
    const context = this.#context;
    const nowMs = context.clock.bootMs();
    if (!context.cluster().isCurrent) return;
    if (!context.settings().isEnabled) return this.#save(undefined);
    if (this.#member.status()?.state !== 'running') {
      // The data may have been replaced when it runs again.
      this.#recheckAtMs = -Infinity;
      return;
    }
    try {
      if (nowMs >= this.#recheckAtMs) await this.#recheck();
      if (nowMs >= this.#retryAtMs) await this.#passIfDue();
    } catch (error) {
      const pauseMs = backOffMs(Math.max(1, this.#failures), RETRY_MS.first, RETRY_MS.max);
      this.#retryAtMs = context.clock.bootMs() + Math.min(pauseMs, context.settings().intervalMs / 2);
      const record = this.#record;
      const reason = reasonOf(error);
      if (record?.error !== reason) context.log.log('WARNING', `could not verify the checksums; will retry: ${reason}`);
      if (record !== undefined) await this.#save({ ...record, error: reason });
    }
  }

  /** Lets the other members go on if a disk hangs. A read cannot be cancelled. */
  async releaseIfStalled(): Promise<void> {
    const isStalled = this.#context.clock.bootMs() - this.#progressMs > STALLED_MS;
    if (isStalled && this.#turn?.lost.aborted === false) await this.#turn.release();
  }

  /** The stored record, or a new one if the data directory has been replaced. */
  async #currentRecord(): Promise<ChecksumRecord> {
    const directory = await directoryId(this.#member.dataDir);
    const stored = this.#record;
    const fresh = { version: 1 as const, member: this.#context.name, directory, since_ms: this.#wallMs, damaged: [] };
    return {
      ...(stored?.directory === directory ? stored : fresh),
      interval_ms: this.#context.settings().intervalMs,
      has_failed_reads: await hasChecksumFailures(this.#member.stateDir),
    };
  }

  /** Reads the pages that are damaged on any member. That notices a repair, and damage that this copy shares. */
  async #recheck(): Promise<void> {
    const context = this.#context;
    this.#recheckAtMs = context.clock.bootMs() + Math.min(RECHECK_MS, context.settings().intervalMs / 2);
    const record = await this.#currentRecord();
    await this.#save(record);
    const pages = recordsIn(context.keys).flatMap(({ damaged }) => damaged);
    if (pages.length === 0) return;
    const layout = await readLayout(this.#member);
    if (!layout.isSettled) return;
    const files = new DataFiles(this.#member.dataDir, layout);
    const damaged = layout.hasChecksums ? await this.#confirm(files, await files.failing(pages), record) : [];
    if (damaged !== undefined) await this.#save(afterRecheck(record, damaged, this.#wallMs));
  }

  async #passIfDue(): Promise<void> {
    const { keys, clock, name } = this.#context;
    const record = this.#record;
    if (record === undefined || !isPassDue(record, this.#wallMs)) return;
    if (keys.get(TURN) !== undefined || !this.#mayRead(record)) return;
    await this.#letOthersGoFirst(record);
    const layout = await readLayout(this.#member);
    if (!layout.hasChecksums) {
      const unchecked = { since_ms: this.#wallMs, verified_ms: undefined, pass: undefined, error: undefined };
      return this.#save({ ...record, ...unchecked, lacks_checksums: true });
    }
    if (!layout.isSettled) {
      this.#retryAtMs = this.#recheckAtMs;
      return;
    }
    this.#progressMs = clock.bootMs();
    const turn = await keys.hold(TURN, { version: 1, member: name }, TURN_TTL_MS);
    this.#turn = turn;
    if (turn === undefined) return;
    try {
      await this.#pass(new DataFiles(this.#member.dataDir, layout), turn);
      this.#failures = 0;
    } catch (error) {
      this.#failures += 1;
      throw error;
    } finally {
      await turn.release();
    }
  }

  /** Members that have waited longer get only a head start, because they may be unable to read. */
  async #letOthersGoFirst(own: ChecksumRecord): Promise<void> {
    const nowMs = this.#wallMs;
    const isBehind = recordsIn(this.#context.keys).some((other) => dueForMs(other, nowMs) > dueForMs(own, nowMs));
    if (isBehind) await this.#sleep(HEAD_START_MS);
  }

  /** Continues the pass until it is complete or must give way. */
  async #pass(files: DataFiles, turn: HeldKey): Promise<void> {
    const { clock } = this.#context;
    const before = await this.#currentRecord();
    let pass = before.pass ?? { bytes: 0 };
    let record: ChecksumRecord = { ...before, pass, lacks_checksums: undefined };
    let savedMs = clock.bootMs();
    let allowedMs = clock.bootMs();
    for await (const { bytes, suspects, next } of files.scan(pass.next)) {
      const damaged = await this.#confirm(files, suspects, record);
      if (damaged === undefined || turn.lost.aborted || !this.#mayRead(record)) return this.#save(record);
      const listed = record.damaged.length;
      pass = { next, bytes: pass.bytes + bytes };
      record = withDamage({ ...record, pass, error: undefined }, damaged);
      const nowMs = clock.bootMs();
      this.#progressMs = nowMs;
      if (record.damaged.length > listed || nowMs - savedMs >= SAVE_MS) {
        savedMs = nowMs;
        await this.#save(record);
        await this.#recheck();
        const rechecked = this.#record;
        if (rechecked?.pass?.next === undefined) return;
        record = rechecked;
      }
      const costMs = (1_000 * Math.max(bytes, READ_BYTES_MIN)) / this.#context.settings().bytesPerSecond;
      allowedMs = Math.max(allowedMs + costMs, nowMs);
      if (allowedMs - nowMs >= SLEEP_MS_MIN) await this.#sleep(allowedMs - nowMs);
    }
    await this.#finish(record, pass.bytes);
  }

  async #finish(record: ChecksumRecord, bytes: number): Promise<void> {
    const context = this.#context;
    await this.#save({ ...record, pass: undefined, verified_ms: this.#wallMs });
    const result = record.damaged.length === 0 ? 'no damage' : 'damaged pages';
    const text = `verified the checksums of ${sizeText(bytes)} on ${context.name}, and found ${result}`;
    context.publish({ kind: 'checksums.verified', text, evidence: { bytes } });
    for (const { member, since_ms: sinceMs, verified_ms: lastMs = sinceMs } of recordsIn(context.keys)) {
      const isGone = context.cluster().view?.members.every(({ name }) => name !== member) === true;
      if (isGone && this.#wallMs - lastMs > FORGET_MS) await context.keys.update(`members/${member}`, () => undefined);
    }
  }

  /** The suspects that fail every further read. Undefined if the server has changed so that this proves nothing. */
  async #confirm(
    files: DataFiles,
    suspects: readonly Page[],
    record: ChecksumRecord,
  ): Promise<readonly Page[] | undefined> {
    const isListed = (page: Page): boolean => includesPage(record.damaged, page);
    // Pages that would not change the record need no wait, which would make a pass over a destroyed file take hours.
    if (suspects.length === 0 || isDeepStrictEqual(withDamage(record, suspects), record)) return suspects;
    let pages: readonly Page[] = suspects.filter((page) => !isListed(page));
    for (const waitMs of CONFIRM_MS) {
      await this.#sleep(waitMs);
      pages = await files.failing(pages);
      if (pages.length === 0) return suspects.filter(isListed);
    }
    const { hasChecksums, isSettled } = await readLayout(this.#member);
    return hasChecksums && isSettled && !this.#context.signal.aborted
      ? [...suspects.filter(isListed), ...pages]
      : undefined;
  }

  #sleep(ms: number): Promise<void> {
    return pause(ms, deadlineIn(this.#context.clock, ms, this.#context.signal));
  }

  /** Writes only a change: to etcd for the alerts, and to the state directory for the agent. */
  async #save(record: ChecksumRecord | undefined): Promise<void> {
    const value = record && CHECKSUM_RECORD.parse(record);
    if (JSON.stringify(value) !== JSON.stringify(this.#record)) await this.#context.keys.update(this.#key, () => value);
    // A disk that accepts no writes must not end the pass. The next recheck tries again.
    await recordPassDamage(this.#member, value?.damaged.length === 0 ? undefined : value?.directory).catch(
      (error: unknown) =>
        this.#context.log.log(
          'WARNING',
          `could not report the result of the checksum pass to the agent: ${reasonOf(error)}`,
        ),
    );
  }
}
