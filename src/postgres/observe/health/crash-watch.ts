// Logs and records each crash of a PostgreSQL process. It runs beside the HA loop, which neither waits for it nor reads its results.
import { readFileSync } from 'node:fs';
import { constants } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { reasonOf } from '../../../core/basics/thrown.ts';
import type { PostmasterId } from '../../../core/model/local-postgres.ts';
import type { Clock } from '../../../ports/clock.ts';
import type { Log } from '../../../ports/log.ts';
import { type FileOwner, readIfPresent } from '../../../system/write-file.ts';
import { pidFrom } from '../../access/processes/find-postmaster.ts';
import { childOf, isCheckpointer, type ServerChild, serverChildren } from '../../access/processes/server-children.ts';
import { CrashLog } from './crash-log.ts';
import { addCrashes, type Crash, CRASHES_MAX, crashText, type ProcessEnd } from './crash-record.ts';

interface Parts {
  readonly dataDir: string;
  readonly stateDir: string;
  readonly runAs: FileOwner | undefined;
  readonly clock: Pick<Clock, 'bootMs'>;
  readonly log: Log;
  /** When the agent last reported that PostgreSQL was fenced, on the boot clock. */
  readonly fencedMs: () => number | undefined;
}

interface Logged {
  readonly crash: Crash;
  readonly atMs: number;
  /** A process that does not survive this crash. Undefined if none is known. */
  readonly witness: number | undefined;
}

const INTERVAL_MS = 2_000;
/** A large process takes seconds to exit, so a kill and its report can be this far apart. */
const RELATED_MS = 15_000;

export class CrashWatch {
  readonly #parts: Parts;
  readonly #log: CrashLog;
  readonly #readOomKills: () => number | undefined;
  #oomKills: number | undefined;
  #oomKillMs = -Infinity;
  #exits: readonly { readonly end: ProcessEnd; readonly atMs: number }[] = [];
  /** From the last two checks. The log does not name the user of a crashed process, and its title is gone by then. */
  #children: readonly ReadonlyMap<number, ServerChild>[] = [];
  /** From the same two checks. */
  #checkpointers: readonly (number | undefined)[] = [];
  #unconfirmed: readonly Logged[] = [];
  #unsaved: readonly Crash[] = [];

  constructor(parts: Parts, readOomKills = oomKills) {
    this.#parts = parts;
    this.#log = new CrashLog(parts);
    this.#readOomKills = readOomKills;
  }

  /** Never rejects. A failure is logged once while it repeats. */
  async run(postmaster: () => PostmasterId | undefined, isOver: () => boolean): Promise<void> {
    let reported: string | undefined;
    while (!isOver()) {
      const failure = await this.check(postmaster()).then(() => undefined, reasonOf);
      if (failure !== undefined && reported === undefined)
        this.#parts.log.log('WARNING', `could not record the crashes of PostgreSQL: ${failure}`);
      reported = failure;
      await sleep(INTERVAL_MS, undefined, { ref: false });
    }
  }

  /** Takes the end of a postmaster. Without a known signal, it was killed if it has left its pid file. Never rejects. */
  async noteExit(pid: number, signal: NodeJS.Signals | undefined): Promise<void> {
    const { dataDir, clock } = this.#parts;
    const atMs = clock.bootMs();
    const pidInFile = () => readIfPresent(join(dataDir, 'postmaster.pid')).then(pidFrom, () => undefined);
    if (signal === undefined && (await pidInFile()) !== pid) return;
    const end = { process: 'postmaster', pid, signal: signal && constants.signals[signal] };
    this.#exits = [...this.#exits, { end, atMs }].slice(-CRASHES_MAX);
  }

  /** What cannot be saved, as on a full disk, is saved by a later call. */
  async check(postmaster?: PostmasterId): Promise<void> {
    const { stateDir, runAs, clock, log } = this.#parts;
    const logged = await this.#log.next();
    const kills = this.#readOomKills();
    if (kills !== undefined && kills > (this.#oomKills ?? kills)) this.#oomKillMs = clock.bootMs();
    this.#oomKills = kills;
    const crashes = [...this.#confirmed(logged), ...this.#takeExits().map((end) => this.#crashOf(end))];
    const [last = new Map<number, ServerChild>()] = this.#children;
    if (postmaster !== undefined) this.#children = [serverChildren(postmaster, last), last];
    this.#noteCheckpointer();
    for (const crash of crashes) log.log('WARNING', `PostgreSQL's ${crashText(crash)}`);
    this.#unsaved = [...this.#unsaved, ...crashes].slice(-CRASHES_MAX);
    if (this.#unsaved.length > 0) await addCrashes(stateDir, runAs, this.#unsaved);
    this.#unsaved = [];
  }

  #crashOf(end: ProcessEnd): Crash {
    const { user, database } = this.#childOf(end.pid) ?? {};
    return { ...end, user, database, at_ms: Date.now(), is_out_of_memory: this.#isOutOfMemory(end) };
  }

  #childOf(pid: number): ServerChild | undefined {
    return this.#children.find((each) => each.has(pid))?.get(pid);
  }

  #noteCheckpointer(): void {
    const [children = []] = this.#children;
    const found = [...children].find(([pid, { isService }]) => isService && isCheckpointer(pid));
    this.#checkpointers = [found?.[0], this.#checkpointers[0]];
  }

  /**
   * A client can make some logs report a crash, so the processes must confirm it. After a session's crash, the postmaster ends the
   * checkpointer too. A few services, such as the logger, are restarted alone.
   */
  #confirmed(ends: readonly ProcessEnd[]): readonly Crash[] {
    const atMs = this.#parts.clock.bootMs();
    const checkpointer = this.#checkpointers.findLast((pid) => pid !== undefined);
    const all = [
      ...this.#unconfirmed,
      ...ends.map((end) => {
        const witness = this.#childOf(end.pid)?.isService === true ? end.pid : checkpointer;
        return { crash: this.#crashOf(end), atMs, witness };
      }),
    ];
    const confirmed = all.filter(({ witness }) => witness === undefined || childOf(witness)?.isService !== true);
    this.#unconfirmed = all.filter((it) => !confirmed.includes(it) && atMs - it.atMs < RELATED_MS).slice(-CRASHES_MAX);
    return confirmed.map(({ crash }) => crash);
  }

  /** A kill by the guard is no crash. Each exit waits until the HA loop has had time to report one. */
  #takeExits(): readonly ProcessEnd[] {
    const { clock, fencedMs } = this.#parts;
    const due = this.#exits.filter(({ atMs }) => clock.bootMs() - atMs >= INTERVAL_MS);
    this.#exits = this.#exits.filter((exit) => !due.includes(exit));
    return due.filter(({ atMs }) => Math.abs(atMs - (fencedMs() ?? -Infinity)) > RELATED_MS).map(({ end }) => end);
  }

  #isOutOfMemory({ signal = constants.signals.SIGKILL, exit_code: code }: ProcessEnd): boolean | undefined {
    if (code !== undefined || signal !== constants.signals.SIGKILL) return false;
    return this.#oomKills === undefined ? undefined : this.#parts.clock.bootMs() - this.#oomKillMs < RELATED_MS;
  }
}

/** The kills on this machine, including those for a control group's limit. Unlike the kernel's log, it needs no privilege. */
function oomKills(): number | undefined {
  try {
    const count = /^oom_kill (\d+)$/m.exec(readFileSync('/proc/vmstat', 'latin1'))?.[1];
    return count === undefined ? undefined : Number(count);
  } catch {
    return undefined;
  }
}
