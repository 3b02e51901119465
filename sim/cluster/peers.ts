import { lsn } from '../../src/core/model/lsn.ts';
import { replicationStateOf } from '../../src/core/model/replication-state.ts';
import { hasWatchdogFailed } from '../../src/core/model/watchdog.ts';
import type { PeerAnswer, PeerStatus } from '../../src/core/model/observation.ts';
import { seen, unknown } from '../../src/core/model/seen.ts';
import type { Snapshot } from '../../src/core/model/snapshot.ts';
import type { PostgresSign } from '../../src/core/model/leader-signs.ts';
import type { Upstream } from '../../src/core/model/local-postgres.ts';
import type { BeatSink, ForgetRequest, Peers, GrantAnswer, GrantRequest } from '../../src/ports/peers.ts';
import type { Process } from '../time/process.ts';
import type { ClusterContext } from './context.ts';
import { HeartbeatLine } from './heartbeat-line.ts';
import type { MemberAgent } from './member.ts';
import { isWorkAdvancing } from '../../src/core/model/long-work.ts';

/** Requests to the other members' REST APIs over the simulated network. */
export class SimPeers implements Peers {
  private readonly cluster: ClusterContext;
  private readonly process: Process;

  constructor(cluster: ClusterContext, process: Process) {
    this.cluster = cluster;
    this.process = process;
  }

  async probe(apiUrl: string, budgetMs: number): Promise<PeerAnswer> {
    // An observation is dated by when its request was sent.
    const askedMs = this.process.machine.bootMs();
    const answer = await this.ask<PeerAnswer>(apiUrl, budgetMs, (agent, reply) =>
      reply(answerOf(agent.snapshot(), askedMs)),
    );
    if (answer !== 'no answer') return answer;
    return { ...unknown('no answer in time'), ...(this.acceptsForFrozenAgent(apiUrl) && { wasConnected: true }) };
  }

  /** The kernel accepts connections on behalf of a frozen process. */
  private acceptsForFrozenAgent(apiUrl: string): boolean {
    const { members, network } = this.cluster;
    const me = this.process.machine.name;
    const other = members.find((each) => each.name === hostOf(apiUrl));
    if (other?.agent?.process.alive !== true || other.machine.frozen || other.agent.process.canRun()) return false;
    return network.isOpen(me, other.name) && network.isOpen(other.name, me);
  }

  async askFailsafe(apiUrl: string, request: GrantRequest, budgetMs: number): Promise<GrantAnswer> {
    const { cluster } = this;
    const { members } = cluster;
    const sentAtMs = cluster.agenda.nowMs;
    const given = await this.ask<GrantAnswer>(apiUrl, budgetMs, (agent, reply) => {
      const answered = async (): Promise<void> => {
        const answer = await agent.grant(request);
        if (answer.kind === 'accepted') cluster.ledger.noteGrant(hostOf(apiUrl) ?? '', request, sentAtMs);
        else cluster.trace.note(request.name, () => `${apiUrl} refuses: ${answer.why}`);
        const reached = members.find((each) => each.name === hostOf(apiUrl))?.host.server?.log().lsn;
        const isKnown = answer.kind === 'accepted' && reached !== undefined;
        reply(isKnown ? { ...answer, reachedLsn: lsn(reached) } : answer);
      };
      const { grantAnswerMs } = cluster.options;
      if (grantAnswerMs === undefined) void answered();
      else agent.process.after(grantAnswerMs, () => void answered());
    });
    return given === 'no answer' ? { kind: 'refused', why: given } : given;
  }

  async forgetFailsafe(apiUrl: string, request: ForgetRequest, budgetMs: number): Promise<void> {
    await this.ask<undefined>(apiUrl, budgetMs, (agent, reply) => {
      agent.forget(request);
      reply(undefined);
    });
  }

  /** Only Patroni members are woken, and none is simulated. */
  wake(): Promise<void> {
    return Promise.resolve();
  }

  heartbeat(apiUrl: string, sink: BeatSink, budgetMs: number): { close(): void } {
    const line = new HeartbeatLine(this.cluster, this.process, sink);
    const other = this.cluster.members.find((each) => each.name === hostOf(apiUrl));
    if (other !== undefined) line.open(other, budgetMs);
    return line;
  }

  probePostgres({ host }: Upstream, budgetMs: number): Promise<PostgresSign> {
    const { cluster, process } = this;
    const { network, settler, world } = cluster;
    const me = process.machine;
    return new Promise((resolve) => {
      const notify = (sign: PostgresSign): void => {
        settler.touch();
        resolve(sign);
      };
      process.after(budgetMs / me.clockRate, () => notify('silent'));
      const answer = (sign: PostgresSign): void => network.send(host, me.name, () => process.run(() => notify(sign)));
      network.send(me.name, host, () => {
        const other = world.hosts.get(host);
        if (other === undefined || !other.machine.up) return;
        const { server } = other;
        if (server === undefined) answer('refused');
        else if (server.unresponsiveSinceMs === undefined) server.process.run(() => answer('answers'));
      });
    });
  }

  private ask<T>(
    apiUrl: string,
    budgetMs: number,
    answer: (agent: MemberAgent, reply: (value: T) => void) => void,
  ): Promise<T | 'no answer'> {
    const { network, members, settler } = this.cluster;
    const me = this.process.machine;
    return new Promise((resolve) => {
      let isOver = false;
      const finish = (value: T | 'no answer'): void => {
        if (isOver) return;
        isOver = true;
        cancel();
        resolve(value);
      };
      const cancel = this.process.after(budgetMs / me.clockRate, () => finish('no answer'));
      const other = members.find((each) => each.name === hostOf(apiUrl));
      if (other === undefined) return;
      network.send(me.name, other.name, () => {
        const { agent } = other;
        agent?.process.run(() => {
          answer(agent, (value) => {
            settler.touch();
            network.send(other.name, me.name, () => this.process.run(() => finish(value)));
          });
        });
      });
    });
  }
}

function hostOf(apiUrl: string): string | undefined {
  return /^https?:\/\/([^:/]+)/.exec(apiUrl)?.[1];
}

function answerOf(snapshot: Snapshot | undefined, askedMs: number): PeerAnswer {
  if (snapshot === undefined) return unknown('503');
  const { postgres, nowMs } = snapshot.observation;
  const answer = seen(statusOf(snapshot), askedMs);
  if (!isWorkAdvancing(postgres.work, nowMs)) return answer;
  if (postgres.sql.kind === 'seen') return { ...answer, isAdvancing: true };
  return { kind: 'unknown', why: 'no WAL position', hasAgentAnswered: true, isAdvancing: true };
}

function statusOf(snapshot: Snapshot): PeerStatus {
  const { postgres, self } = snapshot.observation;
  const nothing = {
    location: undefined,
    receivedLsn: undefined,
    replayedLsn: undefined,
    timeline: undefined,
    tags: self.tags,
    watchdogFailed: hasWatchdogFailed(snapshot.observation),
  };
  if (postgres.sql.kind !== 'seen') return { ...nothing, role: 'replica', state: 'stopped' };
  const status = postgres.sql.value;
  const { timeline } = status;
  if (status.kind === 'primary')
    return { ...nothing, role: 'primary', state: 'running', location: status.flushLsn, timeline };
  const { receivedLsn, replayedLsn } = status;
  const replicationState = replicationStateOf(status);
  return { ...nothing, role: 'replica', state: 'running', receivedLsn, replayedLsn, timeline, replicationState };
}
