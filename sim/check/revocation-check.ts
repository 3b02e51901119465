import type { ClusterContext } from '../cluster/context.ts';
import type { SimMember } from '../cluster/member.ts';
import type { Term } from './ledger.ts';

const POLL_MS = 50;
/** After a leader has been healthy this long, every member that can reach it has seen a heartbeat or a renewal. */
const HEALTHY_MS = 1_500;

/**
 * Checks for false alarms. A healthy leader that reaches etcd and enough voters is never revoked (A1). Neither is a
 * leader whose PostgreSQL responds to the revoking member (A2).
 */
export class RevocationCheck {
  /** The number of terms ended by revocation. */
  count = 0;
  private readonly cluster: ClusterContext;
  private term: Term | undefined;
  private leader: SimMember | undefined;
  private healthySinceMs: number | undefined;
  /** By member: since when the leader's PostgreSQL would have responded to it. */
  private readonly answersSinceMs = new Map<string, number>();
  private readonly lookAgain = (): void => this.look();

  constructor(cluster: ClusterContext) {
    this.cluster = cluster;
    this.look();
  }

  /** A leader key that is overwritten without being deleted first means that a running term was revoked. */
  noteTerm(before: Term | undefined, now: Term | undefined): void {
    if (before === undefined || now === undefined || before.term === now.term || before.name === now.name) return;
    this.count += 1;
    const { checker, agenda, members } = this.cluster;
    // The leader may have failed since the last check.
    const leader = members.find(({ name }) => name === before.name);
    if (leader !== undefined) this.lookAt(leader);
    const isLong = (sinceMs: number | undefined): boolean =>
      sinceMs !== undefined && agenda.nowMs - sinceMs >= HEALTHY_MS;
    if (this.term?.term !== before.term) return;
    if (isLong(this.healthySinceMs))
      checker.fail(
        'A1',
        `${now.name} revokes the term of ${before.name}, which is healthy and reaches etcd and its voters`,
      );
    if (isLong(this.answersSinceMs.get(now.name)))
      checker.fail('A2', `${now.name} revokes the term of ${before.name}, whose PostgreSQL responds to it`);
  }

  private look(): void {
    const { agenda, ledger, members } = this.cluster;
    if (this.term !== ledger.current) {
      this.term = ledger.current;
      this.leader = members.find(({ name }) => name === this.term?.name);
      this.healthySinceMs = undefined;
      this.answersSinceMs.clear();
    }
    if (this.leader !== undefined) this.lookAt(this.leader);
    agenda.after(POLL_MS, this.lookAgain);
  }

  private lookAt(leader: SimMember): void {
    const { agenda, members } = this.cluster;
    const doesServe = this.servesAndSendsWal(leader);
    for (const other of members) {
      const answers = doesServe && other !== leader && this.isLinked(leader.name, other.name);
      if (!answers) this.answersSinceMs.delete(other.name);
      else if (!this.answersSinceMs.has(other.name)) this.answersSinceMs.set(other.name, agenda.nowMs);
    }
    const isHealthy =
      doesServe && leader.agent?.process.canRun() === true && this.reachesStore(leader) && this.reachesVoters(leader);
    this.healthySinceMs = isHealthy ? (this.healthySinceMs ?? agenda.nowMs) : undefined;
  }

  /** A leader whose link loses WAL asks to be replaced, and its agent can die before it has killed PostgreSQL. */
  private servesAndSendsWal(leader: SimMember): boolean {
    return serves(leader) && this.cluster.network.walDelaysMs.get(leader.name) !== Infinity;
  }

  private isLinked(one: string, other: string): boolean {
    const { network } = this.cluster;
    const isQuick = network.lossRate === 0 && network.slowRate === 0;
    return isQuick && network.isOpen(one, other) && network.isOpen(other, one);
  }

  private reachesStore({ name }: SimMember): boolean {
    const { store } = this.cluster;
    return store.mode === 'up' && store.stale === undefined && this.isLinked(name, 'store');
  }

  private reachesVoters(leader: SimMember): boolean {
    const { ledger, members } = this.cluster;
    const { voters, quorum } = ledger.sync;
    const reached = members.filter(
      (each) =>
        voters.includes(each.name) &&
        this.isLinked(leader.name, each.name) &&
        each.agent?.process.canRun() === true &&
        each.host.server?.process.canRun() === true,
    );
    return reached.length > quorum;
  }
}

function serves({ host, machine }: SimMember): boolean {
  const { server } = host;
  // A leader on a failing disk may ask to be replaced while its PostgreSQL still answers.
  if (server === undefined || !machine.up || machine.frozen || host.disk.fault !== undefined) return false;
  return (
    server.role === 'primary' &&
    server.phase === 'up' &&
    // A suspension is the agent's own doing, so it excuses no revocation.
    server.hungSinceMs === undefined &&
    server.process.canRun()
  );
}
