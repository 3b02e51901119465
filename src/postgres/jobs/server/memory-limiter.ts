// Applies `kornak.session_memory_limit` to the running server, as a soft RLIMIT_DATA. New sessions inherit it from the postmaster.
// It runs beside the HA loop, and a start never depends on it. See docs/adr/0071-session-memory-limit.md.
import { setTimeout as sleep } from 'node:timers/promises';
import { reasonOf } from '../../../core/basics/thrown.ts';
import type { PostmasterId } from '../../../core/model/local-postgres.ts';
import { sizeText } from '../../../core/model/units.ts';
import {
  type MemorySizes,
  sessionMemoryBytes,
  type SessionMemoryLimit,
} from '../../../core/settings/session-memory.ts';
import type { Clock } from '../../../ports/clock.ts';
import type { Log } from '../../../ports/log.ts';
import type { SystemAccount } from '../../../system/as-account.ts';
import { deadlineIn } from '../../../system/deadline.ts';
import { dataLimit, isAlive, isSameProcess, statusField } from '../../../system/process-table.ts';
import { runProgram } from '../../../system/run-program.ts';
import { type SqlPlace, withConnection } from '../../access/sql/sql-connection.ts';
import { memoryBytes } from '../../access/processes/memory.ts';
import { type ServerChild, serverChildren } from '../../access/processes/server-children.ts';

interface Parts {
  readonly runAs: SystemAccount | undefined;
  readonly clock: Clock;
  readonly log: Log;
  readonly place: () => SqlPlace;
}

export interface LimitedServer {
  readonly postmaster: PostmasterId | undefined;
  readonly isAnswering: boolean;
  readonly limit: SessionMemoryLimit | undefined;
}

/** What is known about one postmaster. */
interface State {
  readonly postmaster: PostmasterId;
  sizes?: MemorySizes;
  sizesDueMs: number;
  /** The limit that was last applied, and the children that it was applied to. */
  applied?: { readonly bytes: number; readonly children: ReadonlyMap<number, ServerChild> };
}

const INTERVAL_MS = 2_000;
const RETRY_MS = 30_000;
const SIZES_MS = 30_000;
const SQL_MS = 5_000;
const PRLIMIT_MS = 60_000;
const SIZES = `SELECT pg_size_bytes(current_setting('shared_buffers')) AS shared, max(pg_size_bytes(current_setting(name, true))) AS work
  FROM unnest(ARRAY['work_mem', 'maintenance_work_mem', 'autovacuum_work_mem', 'logical_decoding_work_mem']) name`;
/** prlimit takes one process at a time. */
const SET_LIMITS = 'while read -r pid bytes; do prlimit --pid "$pid" --data="$bytes:"; done';

export class MemoryLimiter {
  readonly #parts: Parts;
  /** What PostgreSQL would have without this setting, as from the service's LimitDATA. */
  readonly #ownBytes = dataLimit(process.pid) ?? Infinity;
  #state: State | undefined;

  constructor(parts: Parts) {
    this.#parts = parts;
  }

  /** Never rejects. A failure is logged once while it repeats. */
  async run(server: () => LimitedServer, isOver: () => boolean): Promise<void> {
    let hasFailed = false;
    while (!isOver()) {
      const failure = await this.apply(server()).then(() => undefined, reasonOf);
      if (failure !== undefined && !hasFailed)
        this.#parts.log.log('WARNING', `could not apply kornak.session_memory_limit: ${failure}`);
      hasFailed = failure !== undefined;
      await sleep(hasFailed ? RETRY_MS : INTERVAL_MS, undefined, { ref: false });
    }
  }

  /** Each process is set once for each limit, so an operator can lift the limit of a single session. */
  async apply({ postmaster, isAnswering, limit }: LimitedServer): Promise<void> {
    if (postmaster === undefined || !isAlive(postmaster)) return;
    if (this.#state === undefined || !isSameProcess(this.#state.postmaster, postmaster))
      this.#state = { postmaster, sizesDueMs: 0 };
    const state = this.#state;
    const bytes = await this.#wantedBytes(state, limit, isAnswering);
    if (bytes === undefined) return;
    const done = state.applied?.bytes === bytes ? state.applied.children : undefined;
    const children = serverChildren(postmaster, done);
    const wanted = [...children]
      .filter(([pid]) => done?.has(pid) !== true)
      .map(([pid, { isService }]) => [pid, isService ? this.#ownBytes : bytes] as const);
    await this.#set(done === undefined ? [[postmaster.pid, bytes], ...wanted] : wanted);
    state.applied = { bytes, children };
    if (done === undefined)
      this.#parts.log.log('INFO', `the memory limit of a session is ${bytes === Infinity ? 'off' : sizeText(bytes)}`);
  }

  /** Undefined if the server is to be left as it is. */
  async #wantedBytes(state: State, limit: LimitedServer['limit'], isAnswering: boolean): Promise<number | undefined> {
    if (limit === undefined) return state.applied && this.#ownBytes;
    if (limit === 'off') return this.#ownBytes;
    if (isAnswering && this.#parts.clock.bootMs() >= state.sizesDueMs) await this.#readSizes(state);
    if (state.sizes !== undefined) return Math.min(sessionMemoryBytes(limit, state.sizes), this.#ownBytes);
    // A recovery may have inherited an earlier agent's limit, and the server answers only when that has ended.
    const inherited = dataLimit(state.postmaster.pid);
    return inherited === this.#ownBytes ? undefined : inherited;
  }

  /** A server that is too busy to answer keeps its last sizes. */
  async #readSizes(state: State): Promise<void> {
    const { clock, place } = this.#parts;
    const deadline = deadlineIn(clock, SQL_MS);
    try {
      const [row = {}] = await withConnection(place(), 'limits', deadline, (sql) => sql.query(SIZES, deadline));
      state.sizes = {
        machineBytes: memoryBytes().all,
        sharedBytes: Number(row['shared']),
        workBytes: Number(row['work']),
        inheritedBytes: state.sizes?.inheritedBytes ?? 1024 * Number(statusField(state.postmaster.pid, 'VmData') ?? 0),
      };
    } catch (error) {
      if (state.sizes === undefined) throw error;
    }
    state.sizesDueMs = clock.bootMs() + SIZES_MS;
  }

  /** Checks the result instead of the exit code, because a process may have exited meanwhile. */
  async #set(limits: readonly (readonly [pid: number, bytes: number])[]): Promise<void> {
    const { runAs, clock } = this.#parts;
    const differing = () => limits.filter(([pid, bytes]) => (dataLimit(pid) ?? bytes) !== bytes);
    const input = differing()
      .map(([pid, bytes]) => `${pid} ${bytes === Infinity ? 'unlimited' : bytes}\n`)
      .join('');
    if (input === '') return;
    const deadline = deadlineIn(clock, PRLIMIT_MS);
    const { stderr } = await runProgram({ program: 'sh', args: ['-c', SET_LIMITS], input, runAs, deadline });
    if (differing().length > 0)
      throw new Error(`prlimit, from util-linux, failed: ${stderr.split('\n', 1)[0] || 'the limit did not change'}`);
  }
}
