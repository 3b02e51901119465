// Whole rounds of the maintenance window: the real loop and operation records, on imaginary nodes.
import { describe, expect, it } from 'vitest';
import type { RunningOperation } from '../../../src/client/record/operation.ts';
import { unfinishedTurn, updatingNode } from '../../../src/core/operations/host-update.ts';
import type { NodeReport, WindowState } from '../../../src/features/health/facts/window.ts';
import { StepFailure } from '../../../src/setup/apply/step-failure.ts';
import { WINDOW_SETTINGS, windowFiles } from '../../../src/setup/render/window-files.ts';
import type { FixedVersions } from '../../../src/setup/window/round.ts';
import { type NoTurn, type Prepared, runWindow, type WindowNode } from '../../../src/setup/window/run-window.ts';
import { UnchangedTurn } from '../../../src/setup/window/unchanged-turn.ts';
import { OperationsRig } from '../../support/operations-rig.ts';
import { blueprintOf, running, specOf } from './fixtures.ts';

const SPEC = specOf(
  [1, 2, 3],
  'updates: {window: Wed 05:00}\netcd: {hosts: {n1: 10.0.0.1, n2: 10.0.0.2, w: 10.0.0.9}}',
);
const SETTINGS = WINDOW_SETTINGS.parse(JSON.parse(windowFiles(blueprintOf(SPEC))[0]?.content ?? ''));
const MEMBERS = (running(SPEC).cluster?.members ?? []).map((row) =>
  row.name === 'n2' ? { ...row, role: 'sync_standby' as const } : row,
);
const NAMES = ['n1', 'n2', 'n3'];
const HOUR_MS = 3_600_000;
const WEEK_MS = 168 * HOUR_MS;
const never = (): Promise<never> => new Promise(() => undefined);

class Machine {
  state: WindowState | undefined;
  installed = '1';
  booted = '1';
  isRebootDue = false;
  boots = true;
  release = 'debian 12';
  obstacle: NoTurn | undefined;
}

/** n1 is the primary, and n2 its synchronous standby. */
class World {
  readonly rig = new OperationsRig();
  readonly operator = this.rig.process('ops').operations;
  readonly reports = new Map<string, NodeReport>();
  readonly installs: string[] = [];
  readonly points: string[] = [];
  /** The nodes that were changed while another had not been verified. */
  readonly overlaps: string[] = [];
  readonly #machines = new Map<string, Machine>();
  #busy: string | undefined;
  fixed: FixedVersions | undefined;
  offered = '2';
  broken: string | undefined;
  startMs = Date.parse('2026-11-25T05:00:00Z');
  /** Called before and after each write or change. */
  fault: (point: string) => 'crash' | 'power' | 'error' | false | void = () => false;

  /** Runs in a new turn before its first change. */
  opening: (name: string) => unknown = () => undefined;
  /** Runs between the installation and the reboot. */
  closing: (name: string) => unknown = () => undefined;
  /** The node whose next read of etcd fails. */
  failingReader: string | undefined;

  get nowMs(): number {
    return this.startMs + this.rig.clock.nowMs;
  }

  get booted(): string {
    return NAMES.map((name) => this.at(name).booted).join('');
  }

  at(name: string): Machine {
    const machine = this.#machines.get(name) ?? new Machine();
    this.#machines.set(name, machine);
    return machine;
  }

  async turn() {
    return unfinishedTurn(await this.operator.list());
  }

  /** Starts the service on these nodes, and lets time pass until the round is over. */
  async run(names = NAMES): Promise<this> {
    for (const name of names) this.#start(name);
    for (let turns = 0; turns < 30; turns += 1) {
      await this.rig.advance(4_000);
      if (NAMES.every((name) => this.at(name).state?.isClosed)) break;
    }
    return this;
  }

  retry(name: string): Promise<this> {
    const machine = this.at(name);
    machine.state &&= { ...machine.state, turn: { phase: 'retrying', starts: 0 } };
    return this.run([name]);
  }

  #start(name: string): void {
    const machine = this.at(name);
    const process = this.rig.process(name);
    const die = (reboots: boolean): Promise<never> => {
      process.isConnected = false;
      if (reboots) Object.assign(machine, { booted: machine.installed, isRebootDue: false });
      if (machine.boots) this.rig.clock.after(3_000, () => this.#start(name));
      return never();
    };
    const pass = async (point: string): Promise<void> => {
      this.points.push(point);
      const fault = this.fault(point);
      if (fault === 'error') throw new Error('injected');
      if (fault) await die(fault === 'power');
    };
    const step = async (what: string, effect: () => unknown): Promise<void> => {
      await pass(`${name} before ${what}`);
      effect();
      await pass(`${name} after ${what}`);
    };
    const update = async (version: string, operation: RunningOperation, beforeReboot: () => Promise<void>) => {
      await operation.confirm();
      if (machine.booted === version) return;
      if ((this.#busy ??= name) !== name) this.overlaps.push(name);
      await step('install', () => {
        if (machine.installed !== version) this.installs.push(`${name}=${version}`);
        if (version === this.broken)
          throw new StepFailure({
            host: 'n3',
            step: 'install',
            output: 'Unpacking\ndpkg: error processing package libc6 (--configure):',
          });
        Object.assign(machine, { installed: version, isRebootDue: true });
      });
      await this.closing(name);
      await beforeReboot();
      await pass(`${name} before reboot`);
      await die(true);
    };
    const node: WindowNode = {
      name,
      release: machine.release,
      operations: process.operations,
      nowMs: () => this.nowMs,
      sleep: (ms) => new Promise((resolve) => void this.rig.clock.after(ms, resolve)),
      log: () => undefined,
      settings: async () => SETTINGS,
      load: async () => machine.state,
      save: (state) => step('save', () => (machine.state = state)),
      read: async () => {
        if (this.failingReader === name) {
          this.failingReader = undefined;
          throw new Error('etcd does not answer');
        }
        const reports = new Map(this.reports);
        const { fixed } = this;
        return { members: MEMBERS, reports, fixed, operations: await this.operator.list() };
      },
      publish: (report) => step('publish', () => this.reports.set(name, report)),
      fixVersions: (fixed) => step('fix', () => (this.fixed = fixed)),
      measure: (updating) => (updating === 'n1' ? 1_234 : undefined),
      isRebootDue: async () => machine.isRebootDue,
      verify: () => step('verify', () => (this.#busy = undefined)),
      prepare: async (fixed, isResuming): Promise<Prepared | NoTurn> => {
        const version = fixed?.['libc6'] ?? this.offered;
        if (machine.obstacle !== undefined) return machine.obstacle;
        if (machine.booted === version && !isResuming) return { state: 'current', versions: { libc6: version } };
        await pass(`${name} download`);
        return {
          report: { packages: [`libc6 ${version}`], packageCount: 1 },
          versions: { libc6: version },
          recheck: () => pass(`${name} recheck`).then(() => machine.obstacle),
          run: async (operation, beforeReboot) => {
            if (!isResuming) await this.opening(name);
            await update(version, operation, beforeReboot);
          },
        };
      },
    };
    runWindow(node).catch(() => die(false));
  }
}

function world(changes: Partial<World> = {}): World {
  return Object.assign(new World(), changes);
}

describe('a round', () => {
  it('updates the replicas first, to the versions of the first, and has one result', async () => {
    const cluster = world();
    cluster.fault = (point) => void (point === 'n3 after install' && (cluster.offered = '3'));
    await cluster.run();
    expect(cluster.installs).toEqual(['n3=2', 'n2=2', 'n1=2']);
    expect([...new Set(NAMES.map((name) => cluster.at(name).state?.summary?.text))]).toEqual([
      expect.stringMatching(/n1, n2, n3 \(libc6 2\); rebooted: n1, n2, n3;.* 1\.2 s .*no agent: w$/),
    ]);
    expect([cluster.fixed, await cluster.turn()]).toEqual([undefined, undefined]);
    expect((await cluster.run()).booted).toBe('222');
    cluster.startMs += WEEK_MS;
    expect((await cluster.run()).booted).toBe('333');
  });

  it('takes no turn and has no message without updates', async () => {
    const cluster = await world({ offered: '1' }).run();
    expect(await cluster.operator.list()).toEqual([]);
    expect(cluster.at('n1').state).toMatchObject({
      isClosed: true,
      summary: undefined,
      completedMs: expect.any(Number),
    });
  });

  it.each(['crash', 'power', 'error'] as const)('survives "%s" at every point', { timeout: 120_000 }, async (fault) => {
    const { points } = await world().run();
    for (const [index, point] of points.entries()) {
      // The second replica does nothing that the primary does not.
      if (point.startsWith('n2')) continue;
      const cluster = world();
      cluster.fault = () => cluster.points.length === index + 1 && fault;
      const stopped = await (await cluster.run()).turn();
      if (fault === 'error' && stopped !== undefined) await cluster.retry(stopped.detail ?? '');
      const outcome = [cluster.installs, cluster.booted, cluster.overlaps, await cluster.turn()];
      expect(outcome, `${index}: ${point}`).toEqual([['n3=2', 'n2=2', 'n1=2'], '222', [], undefined]);
    }
  });

  it('gives the primary nothing that the replicas were not offered', async () => {
    const cluster = world({ offered: '1' });
    cluster.fault = () => void (cluster.at('n3').state?.report.state === 'current' && (cluster.offered = '2'));
    expect((await cluster.run()).installs).toEqual([]);
  });

  it('keeps a rolling restart out of a running turn, but not a restore', async () => {
    const { operator } = world();
    await operator.start({ kind: 'host update' }, never);
    await expect(operator.check({ kind: 'rolling restart' })).rejects.toThrow('host update');
    await operator.check({ kind: 'restore' });
  });

  it.each(['rolling restart', 'rotation'] as const)('keeps a %s out until a reboot is overdue', async (kind) => {
    const cluster = world();
    const { operator, rig } = cluster;
    cluster.at('n3').boots = false;
    await cluster.run();
    rig.clock.wallAt = () => new Date(cluster.nowMs).toISOString();
    const refusal = { problem: { code: 'KN0050', hint: expect.stringContaining('n3') } };
    await expect(operator.check({ kind })).rejects.toMatchObject(refusal);
    await expect(operator.start({ kind }, never)).rejects.toMatchObject(refusal);
    await operator.check({ kind: 'restore' });
    cluster.startMs += SETTINGS.rebootTimeoutMs;
    await operator.start({ kind }, never);
    expect(await cluster.turn()).toMatchObject({ detail: 'n3', state: 'interrupted' });
  });

  it('skips a primary that would lose something, and says so', async () => {
    const cluster = world();
    cluster.at('n1').obstacle = { state: 'skipped', reason: 'unlogged', wouldLose: true };
    expect((await cluster.run()).booted).toBe('122');
    expect(cluster.at('n2').state?.summary?.text).toContain('skipped n1: unlogged');
    expect(cluster.at('n1').state).toMatchObject({ completedMs: undefined, report: { wouldLose: true } });
  });

  it('finishes a turn after the window has closed, and begins no other', async () => {
    const cluster = world();
    cluster.fault = (point) => void (point === 'n3 after install' && (cluster.startMs += 3 * HOUR_MS));
    expect([(await cluster.run()).booted, await cluster.turn()]).toEqual(['112', undefined]);
  });
});

describe('nothing starts', () => {
  const backup = (cluster: World) => cluster.operator.start({ kind: 'backup' }, never);
  const causes: Readonly<Record<string, (cluster: World) => unknown>> = {
    'outside the window': (cluster) => (cluster.startMs += 2 * HOUR_MS),
    'during a backup': backup,
    'in an unhealthy cluster': (cluster) => (cluster.at('n3').obstacle = { state: 'waiting', reason: 'n2 is down' }),
  };

  it.each(Object.entries(causes))('%s, even if that begins during the download', async (_, cause) => {
    const early = world();
    const late = world();
    await cause(early);
    late.fault = (point) => void (point === 'n3 download' && cause(late));
    for (const cluster of [early, late])
      expect([(await cluster.run()).installs, await cluster.turn()]).toEqual([[], undefined]);
  });

  it('without one of the nodes, or with two releases of the distribution', async () => {
    const cluster = await world().run(['n1', 'n3']);
    cluster.at('n2').release = 'debian 13';
    expect((await cluster.run(['n2'])).installs).toEqual([]);
  });
});

describe('a turn that has changed nothing', () => {
  /** The primary's first attempts are called off. */
  function calledOff(
    times: number,
    meanwhile: (cluster: World) => unknown = () => undefined,
    isCancelled = false,
  ): World {
    const cluster = world();
    let left = times;
    cluster.opening = async (name) => {
      if (name !== 'n1' || left === 0) return;
      left -= 1;
      cluster.points.push('called off');
      await meanwhile(cluster);
      throw new UnchangedTurn(name, 'n2 is not streaming', isCancelled);
    };
    return cluster;
  }

  it('is tried again in the same window', async () => {
    const cluster = await calledOff(2).run();
    expect([cluster.booted, await cluster.turn()]).toEqual(['222', undefined]);
    expect(cluster.at('n2').state?.summary?.text).toContain('updated n1, n2, n3');
  });

  it.each([
    ['is tried again if its switchover had only prepared', false, '222', /updated n1/],
    ['is skipped and reported if its switchover may have held clients', true, '122', /skipped n1: .*not streaming/],
  ])('%s', async (_, isRequested, booted, summary) => {
    const cluster = await calledOff(1, async (each) => {
      const request = { kind: 'switchover', parent: (await each.turn())?.id } as const;
      const refused = each.operator.run(request, async (operation) => {
        if (isRequested) await operation.passPointOfNoReturn();
        throw new Error('refused');
      });
      await expect(refused).rejects.toThrow('refused');
    }).run();
    expect([cluster.booted, await cluster.turn()]).toEqual([booted, undefined]);
    expect(cluster.at('n2').state?.summary?.text).toMatch(summary);
    cluster.startMs += WEEK_MS;
    expect((await cluster.run()).booted).toBe('222');
  });

  it('leaves no stopped turn if etcd cannot say whether its switchover was requested', async () => {
    const cluster = await calledOff(1, (each) => (each.failingReader = 'n1')).run();
    expect([cluster.booted, await cluster.turn()]).toEqual(['122', undefined]);
  });

  it('is not tried again after the window has closed, and leaves no stopped turn', async () => {
    const cluster = await calledOff(1, (each) => (each.startMs += 3 * HOUR_MS)).run();
    expect([cluster.booted, await cluster.turn()]).toEqual(['122', undefined]);
    expect(cluster.at('n1').state?.summary?.text).toMatch(/skipped n1: .*n2 is not streaming/);
  });

  it('waits for the next window if an operator has cancelled it, or its switchover', async () => {
    const cancel = async (each: World) => each.operator.cancel((await each.turn())?.id ?? '');
    for (const cluster of [calledOff(1, cancel), calledOff(1, undefined, true)]) {
      expect([(await cluster.run()).booted, await cluster.turn()]).toEqual(['122', undefined]);
      cluster.startMs += WEEK_MS;
      expect((await cluster.run()).booted).toBe('222');
    }
  });

  it.each([1, 2, 3, 4, 5, 6])('survives a crash at point %i of its release', async (offset) => {
    const cluster = calledOff(1);
    cluster.fault = () => cluster.points.at(-1 - offset) === 'called off' && 'crash';
    expect([(await cluster.run()).booted, cluster.overlaps, await cluster.turn()]).toEqual(['222', [], undefined]);
  });
});

describe('a turn that stops', () => {
  it('announces no reboot if it was cancelled just before', async () => {
    const cluster = world();
    cluster.closing = async () => cluster.operator.cancel((await cluster.turn())?.id ?? '');
    expect((await cluster.run()).booted).toBe('111');
    expect((await cluster.turn())?.data).toEqual({ back_by_ms: null });
  });

  it('keeps the others waiting in later windows, and lets them have the repaired version', async () => {
    const cluster = await world({ broken: '2' }).run();
    expect(cluster.reports.get('n3')?.reason).toBe('dpkg could not install libc6');
    cluster.offered = '3';
    expect((await cluster.retry('n3')).installs).toEqual(['n3=2', 'n3=3', 'n2=3', 'n1=3']);
    expect(cluster.at('n1').state?.summary?.text).toContain('(libc6 3)');
    const unrepaired = await world({ broken: '2' }).run();
    unrepaired.startMs += WEEK_MS;
    expect((await unrepaired.run(['n3'])).installs).toEqual(['n3=2']);
  });

  it('is overdue if its node does not boot, and only that machine resumes it', async () => {
    const cluster = world();
    const lost = Object.assign(cluster.at('n3'), { boots: false });
    await cluster.run();
    expect(updatingNode(await cluster.operator.list(), cluster.nowMs)).toBe('n3');
    cluster.startMs += WEEK_MS;
    expect(updatingNode(await cluster.operator.list(), cluster.nowMs)).toBeUndefined();
    Object.assign(lost, new Machine(), { state: undefined });
    expect((await cluster.run(['n3'])).installs).toEqual(['n3=2']);
    await cluster.operator.abandon((await cluster.turn())?.id ?? '');
    expect((await cluster.run([])).booted).toBe('222');
  });

  it('ends the round when it is released', async () => {
    const cluster = await world({ broken: '2' }).run();
    await cluster.operator.abandon((await cluster.turn())?.id ?? '');
    expect((await cluster.run(['n3'])).installs).toEqual(['n3=2']);
    Object.assign(cluster, { offered: '3', startMs: cluster.startMs + WEEK_MS });
    expect((await cluster.run()).booted).toBe('333');
  });

  it('gives up if the installation keeps crashing the machine', async () => {
    const cluster = await world({ fault: (point) => point === 'n3 before install' && 'power' }).run();
    expect(cluster.points.filter((point) => point.includes('install'))).toHaveLength(4);
    expect(await cluster.turn()).toMatchObject({ detail: 'n3', state: 'interrupted' });
  });

  it('blocks no repair and no backup', async () => {
    const { operator } = await world({ broken: '2' }).run();
    for (const kind of ['restore', 'undo', 'setup', 'switchover', 'rolling restart', 'clone', 'backup'] as const)
      await operator.check({ kind });
    await expect(operator.check({ kind: 'host update', resumes: 'another id' })).rejects.toThrow('host update');
  });
});
