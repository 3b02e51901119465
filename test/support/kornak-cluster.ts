// The lab's cluster with the defaults for tests, and a check for leaked passwords when it stops.
import { Cluster } from '../../lab/cluster/cluster.ts';
import { PASSWORDS } from '../../src/local/cluster/member.ts';
import { type ClusterOptions, prepareParts } from '../../lab/cluster/prepare.ts';
import { type AgentCommand, KORNAK } from '../../src/local/cluster/product.ts';
import { argumentsOf, liveProcesses } from '../../src/local/process/processes.ts';
import { leaksIn } from './leaks.ts';

export { Member as TestMember } from '../../src/local/cluster/member.ts';
export { until } from '../../src/local/wait.ts';
export { type AgentCommand, type ClusterOptions, PASSWORDS };

export const kornakCommand: AgentCommand = KORNAK.agent;

/** A single etcd member has no peers to hear from, so it need not wait a second before it elects itself. */
const QUICK_ELECTION = { 'heartbeat-interval': '20', 'election-timeout': '100' };

export class TestCluster extends Cluster {
  /** Fails if a password is in the process list, or in a file that is not meant to hold one. */
  override async stop(): Promise<void> {
    const commandLines = liveProcesses().map(({ pid }) => argumentsOf(pid).join(' '));
    await this.halt();
    const leaks = await leaksIn(this.dir, commandLines.join('\n'), Object.values(PASSWORDS));
    await super.stop();
    if (leaks.length > 0) throw new Error(`a password was found in ${leaks.join(', ')}`);
  }
}

/** Starts etcd, but no agent. Pass `seed: false` to run the real initdb, and `inMemory: false` for a real disk. */
export async function prepareCluster(options: ClusterOptions = {}): Promise<TestCluster> {
  const etcdFlags = (options.etcdMembers ?? 1) === 1 && options.namespaces !== true ? QUICK_ELECTION : {};
  return new TestCluster(await prepareParts({ seed: true, inMemory: true, etcdFlags, ...options }));
}
