import type { HistoryEntry } from '../../src/core/model/cluster.ts';
import type { DivergenceRecord } from '../../src/core/model/divergence-record.ts';
import type { Job, JobOutcome, ServerSettings } from '../../src/core/model/job.ts';
import type { LogicalSlotWork } from '../../src/core/model/logical-slot.ts';
import type { RemoteServer } from '../../src/core/model/inspection.ts';
import type { LocalPostgres, PostmasterId, Upstream } from '../../src/core/model/local-postgres.ts';
import { type Lsn, lsn } from '../../src/core/model/lsn.ts';
import { unknown } from '../../src/core/model/seen.ts';
import type { JobControl, Postgres } from '../../src/ports/postgres.ts';
import type { Process } from '../time/process.ts';
import { isStalled, writeRefusal } from './disk-fault.ts';
import { failed, JobRun } from './job-run.ts';
import { DONE, type JobPlace } from './job-place.ts';
import { runJob } from './jobs.ts';
import { LoginChecks } from './login-checks.ts';
import { lookAt } from './look.ts';
import { noteLostFiles } from './lost-files.ts';
import { advance, isInUse, physicalSlot, tend } from './slots.ts';
import { forksOf } from './wal.ts';
import type { PgHost, PgServer, PgWorld } from './world.ts';
import type { LongWork } from '../../src/core/model/long-work.ts';

/** The PostgreSQL port of one agent, over the simulated server on its machine. */
export class SimPostgres implements Postgres {
  readonly collations: NonNullable<Postgres['collations']> = {
    noteCluster: (context) => this.host.collations?.noteCluster(context),
  };
  readonly suspension: NonNullable<Postgres['suspension']> = {
    suspend: (postmaster) => serverOf(this.host, postmaster)?.suspension.suspend(),
    resume: (postmaster) => serverOf(this.host, postmaster)?.suspension.resume(),
    isSuspended: (postmaster) => serverOf(this.host, postmaster)?.suspension.sinceMs !== undefined,
  };
  readonly logins: LoginChecks;
  private readonly host: PgHost;
  private readonly world: PgWorld;
  private readonly process: Process;
  private readonly place: JobPlace;
  private readonly listeners: ((what: string) => void)[] = [];
  private running: Job['kind'] | undefined;
  private watched: PgServer | undefined;
  private work: LongWork | undefined;

  constructor(host: PgHost, world: PgWorld, process: Process, newSystemId: () => string) {
    this.host = host;
    this.world = world;
    this.process = process;
    this.logins = new LoginChecks(world, process);
    this.place = { host, world, newSystemId, started: (server) => this.listen(server) };
    if (host.server !== undefined) this.listen(host.server);
  }

  /** If the server hangs, waits for the timeout and then reports everything except the SQL status. */
  observe(budgetMs: number): Promise<LocalPostgres> {
    const { host } = this;
    const usualMs = this.world.chance.between(0.5, 6);
    if (this.isAnswering())
      return this.later(usualMs, () => (this.isAnswering() ? this.withWork(this.look()) : this.hung()));
    return this.later(budgetMs / host.machine.clockRate, () => this.hung());
  }

  onChange(listener: (what: string) => void): void {
    this.listeners.push(listener);
  }

  async run(job: Job, control: JobControl, deadlineMs: number): Promise<JobOutcome> {
    this.world.trace.note(this.host.name, () => `job ${job.kind} begins`);
    this.watched = undefined;
    this.running = job.kind;
    const outcome = await runJob(job, new JobRun(this.process, control, deadlineMs), this.place);
    this.running = undefined;
    this.world.trace.note(
      this.host.name,
      () => `job ${job.kind} ends: ${outcome.kind === 'done' ? 'done' : outcome.why}`,
    );
    return outcome;
  }

  applySettings(settings: ServerSettings, budgetMs: number): Promise<JobOutcome> {
    return this.ask(budgetMs, () => {
      const { files } = this.host.disk;
      if (files === undefined) return failed('no cluster');
      if (isStalled(this.host.disk) || writeRefusal(this.host.disk) !== undefined)
        return failed('the configuration cannot be written');
      files.settings = settings;
      this.host.server?.process.run(() => this.host.server?.reload());
      this.world.trace.note(this.host.name, () => `synchronous_standby_names := '${settings.syncNames ?? ''}'`);
      return DONE;
    });
  }

  createSlot(name: string, budgetMs: number): Promise<JobOutcome> {
    return this.ask(budgetMs, () => {
      const { files } = this.host.disk;
      if (files === undefined || this.host.server === undefined) return failed('no server');
      if (!files.slots.has(name)) files.slots.set(name, physicalSlot(this.host.server.replayed().lsn));
      return DONE;
    });
  }

  dropSlot(name: string, budgetMs: number): Promise<JobOutcome> {
    return this.ask(budgetMs, () => {
      const { files } = this.host.disk;
      if (isInUse(this.host.server, name)) return failed('replication slot is active');
      files?.slots.delete(name);
      return DONE;
    });
  }

  advanceSlots(to: Readonly<Record<string, Lsn>>, budgetMs: number): Promise<JobOutcome> {
    return this.ask(budgetMs, () => {
      const { server } = this.host;
      if (server === undefined) return failed('no server');
      const whys = Object.entries(to).map(([name, position]) => advance(server, name, Number(position)));
      const why = whys.find((one) => one !== undefined);
      return why === undefined ? DONE : failed(why);
    });
  }

  tendLogicalSlots(work: readonly LogicalSlotWork[]): void {
    const { server } = this.host;
    server?.process.after(this.world.chance.between(1, 2000), () => {
      if (server.phase === 'up') tend(server, work);
    });
  }

  resumeReplay(budgetMs: number): Promise<JobOutcome> {
    return this.ask(budgetMs, () => DONE);
  }

  notePause(paused: boolean, budgetMs: number): Promise<JobOutcome> {
    return this.later(Math.min(budgetMs, this.world.chance.between(0.5, 5)), () => {
      this.host.disk.pauseNoted = paused;
      return DONE;
    });
  }

  kill(budgetMs: number): Promise<JobOutcome> {
    return this.later(Math.min(budgetMs, this.world.chance.between(2, 12)), () => {
      this.world.witness.fenced(this.host);
      killFenced(this.host);
      const isLeft = this.host.server !== undefined || this.host.orphans !== undefined;
      return isLeft ? failed('PostgreSQL processes survived SIGKILL') : DONE;
    });
  }

  flushLsn(budgetMs: number): Promise<Lsn | undefined> {
    return this.answer(budgetMs, () => {
      const { server } = this.host;
      return server?.role === 'primary' && server.phase === 'up' ? lsn(server.log().lsn) : undefined;
    });
  }

  async timelineHistory(budgetMs: number): Promise<readonly HistoryEntry[]> {
    const rows = await this.answer(budgetMs, () => {
      const { files } = this.host.disk;
      return files === undefined
        ? []
        : forksOf(files.log).map((fork) => ({
            timeline: fork.timeline,
            lsn: lsn(fork.lsn),
            reason: 'no recovery target specified',
          }));
    });
    return rows ?? [];
  }

  inspect({ host }: Upstream, budgetMs: number): Promise<RemoteServer> {
    const { network, hosts } = this.world;
    const me = this.host.machine;
    return new Promise((resolve) => {
      this.process.after(budgetMs / me.clockRate, () => resolve({ kind: 'unknown', why: 'no answer in time' }));
      const reply = (found: RemoteServer): void =>
        network.send(host, me.name, () => this.process.after(0, () => resolve(found)));
      network.send(me.name, host, () => {
        const other = hosts.get(host);
        if (other?.machine.up !== true) return;
        const { server } = other;
        if (server === undefined) reply({ kind: 'down' });
        else if (server.phase === 'up' && server.unresponsiveSinceMs === undefined)
          server.process.run(() => reply({ kind: 'running', syncNames: server.sync.text, synchronousCommit: 'on' }));
      });
    });
  }

  divergences(): Promise<readonly DivergenceRecord[]> {
    return Promise.resolve([]);
  }

  discardDivergence(): Promise<undefined> {
    return Promise.resolve(undefined);
  }

  listen(server: PgServer): void {
    server.onChange((what) => {
      this.process.after(this.world.chance.between(0.2, 3), () => {
        for (const listener of this.listeners) listener(what);
      });
    });
  }

  private look(): LocalPostgres {
    const { server } = this.host;
    noteLostFiles(this.host, this.watched ?? server);
    this.watched = server;
    const observed = lookAt(this.host);
    const { refused } = this.logins;
    if (refused.length === 0) return observed;
    const fit = { missingVolumes: [], isCheckingVolumes: false, concerns: [] };
    return { ...observed, fitness: { ...fit, ...observed.fitness, refusedLogins: refused } };
  }

  private hung(): LocalPostgres {
    return { ...this.look(), sql: unknown('no answer in time') };
  }

  private withWork(observed: LocalPostgres): LocalPostgres {
    const { server, machine, disk } = this.host;
    if (disk.slowCloneMs !== undefined && this.running === 'clone')
      return { ...observed, work: { activity: 'copying', advancedMs: machine.bootMs() } };
    if (this.world.behavior.longRecoveryMs === undefined) return observed;
    if (this.running === 'checkWal' || server?.replayedAll === false)
      this.work = { activity: 'recovering', advancedMs: machine.bootMs() };
    return { ...observed, work: this.work };
  }

  private isAnswering(): boolean {
    const { server } = this.host;
    return server === undefined || server.process.canRun();
  }

  private async ask(budgetMs: number, act: () => JobOutcome): Promise<JobOutcome> {
    return (await this.answer(budgetMs, act)) ?? failed('PostgreSQL does not answer');
  }

  private answer<T>(budgetMs: number, act: () => T): Promise<T | undefined> {
    if (!this.isAnswering()) return this.later(budgetMs / this.host.machine.clockRate, () => undefined);
    return this.later(this.world.chance.between(0.5, 5), () => (this.isAnswering() ? act() : undefined));
  }

  private later<T>(delayMs: number, act: () => T): Promise<T> {
    return new Promise((resolve) => {
      this.process.after(delayMs, () => resolve(act()));
    });
  }
}

function serverOf({ server }: PgHost, { pid }: PostmasterId): PgServer | undefined {
  return server?.id.pid === pid ? server : undefined;
}

/** Kills every process and creates standby.signal, so that a manual start comes up read-only. */
export function killFenced(host: PgHost): void {
  host.server?.kill();
  host.orphans?.kill();
  if (host.disk.files !== undefined) host.disk.files.standbySignal = true;
}
