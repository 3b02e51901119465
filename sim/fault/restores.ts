import { decodeCluster } from '../../src/core/layout/decode-cluster.ts';
import type { ClusterView } from '../../src/core/model/cluster.ts';
import { unfinishedRestore } from '../../src/core/model/restore.ts';
import { awaitedForStop, silentLeader, STAYS_DOWN, type Vacancy, vacancyAt } from '../../src/core/stop/obstacles.ts';
import * as writes from '../../src/core/stop/writes.ts';
import { pause } from '../../src/runtime/pause.ts';
import type { Cluster } from '../cluster/cluster.ts';
import type { MemberAgent, SimMember } from '../cluster/member.ts';
import { SimPeers } from '../cluster/peers.ts';
import { type ClusterFiles, newFiles } from '../database/disk.ts';
import { cutAt } from '../database/wal.ts';
import type { Chance } from '../time/chance.ts';
import { clockOf } from '../time/process.ts';
import { Recurring } from './recurring.ts';
import { victimOf } from './strike.ts';

const BUDGET = { budgetMs: 2_000 };
const STEP_MS = 200;
const RESUME_MS = 2_000;
/** The operator undoes a restore whose cluster does not stop. */
const PATIENCE_MS = 60_000;
const CHECKPOINT_BYTES = 112;

/** Stops the cluster and replaces its data every `restoresEveryMs` on average. Some of these restores are undone halfway. */
export function restores(cluster: Cluster, chance: Chance): Recurring {
  const { restoresEveryMs } = cluster.options;
  const recurring = new Recurring(cluster, chance, restoresEveryMs ?? 0, (next) => {
    const files = cluster.leader()?.host.server?.files;
    if (files === undefined) next();
    else new Restore(cluster, chance, victimOf(cluster, chance), { ...files }).supervise(next);
  });
  if (restoresEveryMs !== undefined) recurring.begin();
  return recurring;
}

type Step = 'announce' | 'request' | 'stop' | 'exchange' | 'commit' | 'await' | 'prevent' | 'revert' | 'release';

/** Sends the product's writes from the member's agent. It dies with that agent, and continues at `step` with the next one. */
class Restore {
  private readonly cluster: Cluster;
  private readonly chance: Chance;
  private readonly member: SimMember;
  private readonly backup: ClusterFiles;
  private readonly request: writes.StopRequest;
  private readonly startedAtMs: number;
  private step: Step | 'done' = 'announce';
  private data: writes.NewData;
  private agent: MemberAgent | undefined;
  private vacancy: Vacancy | undefined;

  constructor(cluster: Cluster, chance: Chance, member: SimMember, backup: ClusterFiles) {
    this.cluster = cluster;
    this.chance = chance;
    this.member = member;
    this.backup = backup;
    this.startedAtMs = cluster.agenda.nowMs;
    this.request = { id: String(Math.round(this.startedAtMs)), member: member.name };
    this.data = { systemId: chance.happens(0.2) ? cluster.newSystemId() : backup.systemId, timeline: 0 };
  }

  supervise(ended: () => void): void {
    if (this.step === 'done') return ended();
    const { agent } = this.member;
    if (agent !== this.agent) agent?.process.run(() => void this.run(agent));
    this.agent = agent;
    this.cluster.agenda.after(RESUME_MS, () => this.supervise(ended));
  }

  private async run(agent: MemberAgent): Promise<void> {
    const { keys, trace, options } = this.cluster;
    this.vacancy = undefined;
    while (this.step !== 'done') {
      const before: Step = this.step;
      const read = await agent.store.range(keys.prefix, BUDGET);
      const view = read.kind === 'ok' ? decodeCluster(read.keyValues, read.revision, keys) : undefined;
      this.step = (view && (await this.steps(agent, { view, keys, request: this.request })[before]())) ?? before;
      if (this.step !== before) trace.note('OPERAT', () => `restore on ${this.member.name}: ${this.step}`);
      await pause(clockOf(agent.process), this.chance.wait(options.restoreStepMs ?? STEP_MS));
    }
  }

  /** Each returns the next step, or undefined to be repeated. */
  private steps(
    agent: MemberAgent,
    state: writes.StopState,
  ): Record<Step, () => Promise<Step | 'done' | undefined> | Step | undefined> {
    const { chance, data } = this;
    const { view } = state;
    const send = async (write: writes.StopWrite, next: Step | 'done'): Promise<Step | 'done' | undefined> => {
      if (write.kind !== 'write') return write.kind === 'none' ? next : 'release';
      if (this.step !== 'announce' && chance.happens(0.2))
        agent.store.holdNextWrite(chance.between(200, 6_000), () => undefined);
      return (await agent.store.txn(write.txn, BUDGET)).kind === 'done' ? next : undefined;
    };
    return {
      announce: () => send(writes.announce(state, undefined), 'request'),
      request: () => send(writes.requestStop(state), 'stop'),
      stop: async () => {
        if (this.cluster.agenda.nowMs > this.startedAtMs + PATIENCE_MS) return 'release';
        if (!(await this.hasStopped(agent, view))) return undefined;
        // The archive also shows the timelines of manual promotions.
        const above = Math.max(writes.highestTimelineIn(view), this.cluster.checker.promotions.lastTimeline());
        this.data = { ...data, timeline: above + 1 };
        return send(writes.reserveTimeline(state, above + 1), chance.happens(0.1) ? 'release' : 'exchange');
      },
      exchange: () => (this.isStoppedHere(agent) ? this.exchange() : undefined),
      commit: () => (chance.happens(0.25) ? 'prevent' : send(writes.commitData(state, data), 'await')),
      await: () => (unfinishedRestore(view) === undefined ? 'release' : undefined),
      prevent: () => (writes.isCommitted(view, data) ? 'await' : send(writes.preventCommit(state, data), 'revert')),
      revert: () => (this.isStoppedHere(agent) ? this.revert() : undefined),
      release: () => send(writes.release(state), 'done'),
    };
  }

  private async hasStopped(agent: MemberAgent, view: ClusterView): Promise<boolean> {
    const { name: member, machine } = this.member;
    this.vacancy = vacancyAt(view, machine.bootMs(), this.vacancy);
    const vacantMs = machine.bootMs() - (this.vacancy?.sinceMs ?? 0);
    if (awaitedForStop(view, { member, isStoppedHere: this.isStoppedHere(agent), vacantMs }) !== undefined)
      return false;
    const url = view.failsafe.value?.[silentLeader(view, member) ?? ''];
    if (url === undefined) return true;
    const last = await new SimPeers(this.cluster, agent.process).probe(url, BUDGET.budgetMs);
    return last.kind !== 'seen' || last.value.role !== 'primary';
  }

  private isStoppedHere(agent: MemberAgent): boolean {
    const { server, orphans } = this.member.host;
    return agent.snapshot()?.rule === STAYS_DOWN && server === undefined && orphans === undefined;
  }

  private exchange(): Step {
    const { backup, data, chance } = this;
    const { forest } = this.cluster.world;
    const { disk } = this.member.host;
    const target = cutAt(backup.log, Math.max(backup.log.branch.forkLsn, backup.log.lsn - chance.integer(0, 4_000)));
    const checkpoint = forest.fork(
      data.systemId === backup.systemId ? target : forest.root(1, target.lsn),
      data.timeline,
    );
    const log = forest.append(checkpoint, CHECKPOINT_BYTES);
    disk.kept = { files: disk.files, unfinished: disk.unfinished, isTorn: disk.isTorn };
    disk.files = { ...newFiles(data.systemId, log, backup.settings), checkpoint };
    disk.unfinished = undefined;
    disk.isTorn = false;
    return 'commit';
  }

  private revert(): Step {
    const { disk } = this.member.host;
    Object.assign(disk, disk.kept, { kept: undefined });
    return 'release';
  }
}
