// A cluster whose /config has a value that the members reject, with agents that have no earlier version of it.
import { describe, expect, test } from 'vitest';
import { Cluster } from '../../sim/cluster/cluster.ts';
import type { SimMember } from '../../sim/cluster/member.ts';
import type { Decide } from '../../sim/mutant/mutant.ts';
import { advance } from '../../sim/run.ts';
import { calmOptions } from './trace-script.ts';

class Scene {
  readonly cluster: Cluster;
  /** Whether a restarted agent finds a valid patroni.dynamic.json. Otherwise it has only the defaults. */
  hasCopies = false;
  #isRejected = false;

  constructor(isQuorum: boolean) {
    const mutant = { name: 'rejected', without: 'nothing', decide: (decide: Decide) => this.#withDisk(decide) };
    const options = { ...calmOptions(true, true), isQuorum, isStrict: true };
    this.cluster = new Cluster(options, { isTraced: false, mutant });
  }

  #withDisk(decide: Decide): Decide {
    return (observation, memory) => {
      const kept = this.hasCopies ? { hasKeptConfig: true } : { initialConfig: {} };
      return decide(
        this.#isRejected ? { ...observation, self: { ...observation.self, ...kept } } : observation,
        memory,
      );
    };
  }

  async run(seconds: number): Promise<void> {
    await advance(this.cluster, this.cluster.agenda.nowMs + seconds * 1000, { count: 0, atRest: setImmediate });
    expect(this.cluster.checker.violation).toBeUndefined();
  }

  /** Returns the leader. */
  async reject(): Promise<SimMember> {
    await this.run(30);
    this.#isRejected = true;
    this.cluster.operator.changeConfig({ synchronous_node_count: 0 });
    await this.run(1);
    return this.cluster.leader() ?? expect.fail('the cluster has no leader');
  }

  async restartAgent(member: SimMember): Promise<void> {
    this.cluster.killAgent(member);
    this.cluster.startAgent(member);
    await this.run(15);
  }

  async rebootAll(): Promise<void> {
    for (const member of this.cluster.members) this.cluster.crash(member);
    await this.run(40);
    for (const member of this.cluster.members) this.cluster.boot(member);
    await this.run(60);
  }

  get voters(): readonly SimMember[] {
    return this.cluster.members.filter(({ name }) => this.cluster.ledger.sync.voters.includes(name));
  }
}

describe.each([
  ['one named standby', false],
  ['a quorum', true],
])('with %s', (_, isQuorum) => {
  test('a leader keeps the lock and its standbys, and commits nothing alone', async () => {
    const scene = new Scene(isQuorum);
    const leader = await scene.reject();
    const { voters } = scene;
    const { server } = leader.host;
    await scene.restartAgent(leader);
    expect([scene.cluster.leader()?.name, server?.process.alive]).toEqual([leader.name, true]);
    expect(scene.voters.map(({ name }) => name)).toEqual(voters.map(({ name }) => name));

    for (const member of scene.cluster.members) if (member !== leader) scene.cluster.crash(member);
    await scene.run(40);
    let isAcknowledged = false;
    server?.commit(
      100,
      () => (isAcknowledged = true),
      () => undefined,
    );
    await scene.run(5);
    expect([isAcknowledged, server?.process.alive]).toEqual([false, true]);
  });

  test('a replica gives up its place in /sync, so that the other one can take over', async () => {
    const scene = new Scene(isQuorum);
    const leader = await scene.reject();
    const barred = scene.voters[0] ?? expect.fail('there is no synchronous standby');
    const other = scene.cluster.members.find((member) => member !== leader && member !== barred);
    await scene.restartAgent(barred);
    expect(scene.voters.map(({ name }) => name)).toEqual([other?.name]);
    scene.cluster.crash(leader);
    await scene.run(15);
    expect(scene.cluster.leader()?.name).toBe(other?.name);
    expect(scene.voters.map(({ name }) => name)).toEqual([barred.name]);
  });

  test('after a reboot of all nodes, the copies on their disks count', async () => {
    const scene = new Scene(isQuorum);
    scene.hasCopies = true;
    await scene.reject();
    await scene.rebootAll();
    expect(scene.cluster.leader()).toBeDefined();
  });

  test('without such copies, the election waits until the value is corrected', async () => {
    const scene = new Scene(isQuorum);
    await scene.reject();
    await scene.rebootAll();
    expect(scene.cluster.leader()?.name).toBeUndefined();
    expect(scene.cluster.rules.get('V34')).toBeGreaterThan(0);
    scene.cluster.operator.changeConfig({ synchronous_node_count: 1 });
    await scene.run(15);
    expect(scene.cluster.leader()).toBeDefined();
  });
});
