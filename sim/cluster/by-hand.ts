import { decodeTerm } from '../../src/core/layout/own-keys.ts';
import { Server } from '../database/server.ts';
import { normalized } from '../database/wal.ts';
import type { Chance } from '../time/chance.ts';
import type { ClusterContext } from './context.ts';
import type { SimMember } from './member.ts';

/** No run promotes more often than this. It sets how far ahead the timeline of a manual promotion is numbered. */
const PROMOTION_MS = 6_000;

/** What an operator does with pg_ctl in maintenance mode. The operator is careful and never creates two primaries. */
export class ByHand {
  private readonly cluster: ClusterContext;

  constructor(cluster: ClusterContext) {
    this.cluster = cluster;
  }

  /** Performs a random action, if one is possible now. */
  act(chance: Chance): void {
    const leader = this.cluster.leader();
    const member = leader !== undefined && chance.happens(0.5) ? leader : chance.pick(this.cluster.members);
    if (member === undefined || !this.mayAct(member)) return;
    if (member.host.server === undefined) this.start(member);
    else if (chance.happens(0.5)) this.promote(member);
    else this.stop(member);
  }

  private stop(member: SimMember): void {
    const { server } = member.host;
    if (server?.phase !== 'up') return;
    this.note(member, 'stop');
    server.process.run(() => server.stopFast(() => undefined));
  }

  /** Starts the server in its previous role. A primary must be the last leader, have every commit and be the only one. */
  private start(member: SimMember): void {
    const { host } = member;
    const { files, unfinished } = host.disk;
    if (files === undefined || unfinished !== undefined) return;
    const { checker, ledger } = this.cluster;
    const mayBePrimary =
      ledger.terms.at(-1)?.name === member.name && checker.hasAllCommits(files.log) && !this.hasPrimary();
    if (!files.standbySignal && !mayBePrimary) return;
    this.note(member, 'start');
    const server = new Server(host, this.cluster.world, files);
    server.isByHand = true;
    host.server = server;
    member.agent?.startedByHand(server);
  }

  /** Promotes a standby that has every commit, if there is no primary and no leader. */
  private promote(member: SimMember): void {
    const { server } = member.host;
    const { checker, ledger } = this.cluster;
    if (server?.role !== 'standby' || server.phase !== 'up' || ledger.current !== undefined || this.hasPrimary())
      return;
    if (!checker.hasAllCommits(server.log())) return;
    this.note(member, 'promote');
    // PostgreSQL would use the next timeline, and an unaware leader could reuse it. That risk is the operator's and is
    // not simulated.
    const ahead = Math.ceil(this.cluster.options.faultyMs / PROMOTION_MS);
    const timeline =
      ahead + Math.max(checker.promotions.lastTimeline(), this.claimed(), normalized(server.log()).branch.timeline);
    server.process.run(() => server.promote(timeline, undefined));
  }

  private note(member: SimMember, what: string): void {
    this.cluster.trace.note('OPERAT', () => `pg_ctl ${what} on ${member.name}`);
  }

  /** An agent that has not seen the pause would undo the action, and a running job must finish first. */
  private mayAct({ agent, machine }: SimMember): boolean {
    const known = agent?.snapshot();
    if (
      !machine.up ||
      agent?.process.canRun() !== true ||
      known?.config.paused !== true ||
      known.observation.job !== undefined
    )
      return false;
    return this.cluster.operator.isPaused();
  }

  /** The highest timeline that any term has claimed. */
  private claimed(): number {
    const { store, keys } = this.cluster;
    return decodeTerm(store.state.keys.get(keys.term)?.value ?? '').value?.timeline ?? 0;
  }

  private hasPrimary(): boolean {
    return this.cluster.members.some(({ host, machine }) => host.server?.role === 'primary' || machine.frozen);
  }
}
