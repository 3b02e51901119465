// Runs the commands of a file in traces/ on a simulated cluster. traces/README.md describes the format.
import { Convergence } from '../../sim/check/convergence.ts';
import { Cluster } from '../../sim/cluster/cluster.ts';
import type { SimMember } from '../../sim/cluster/member.ts';
import { damage } from '../../sim/fault/damaged-wal.ts';
import { bothWays, cutLinks } from '../../sim/fault/strike.ts';
import { HEALTH_STRIKES } from '../../sim/fault/strike-health.ts';
import type { Decide } from '../../sim/mutant/mutant.ts';
import type { Options } from '../../sim/options.ts';
import { advance } from '../../sim/run.ts';
import { optionsOf } from '../../sim/swarm.ts';
import { Chance } from '../../sim/time/chance.ts';
import type { Rule } from '../../src/core/decide/context/ruling.ts';
import { updateMemory } from '../../src/core/decide/memory/update.ts';
import { firstMatch } from '../../src/core/decide/rules/priority.ts';

const SEED = 1;
const HEALTHY_WITHIN_S = 120;
/** Waiting for a job, and routine work, are left out. */
const SHOWN_RULE = /^([DFHKLSUVY]\d\d|R10|R12|R15|R20|R22|R40)$/;

/** Three members on a fast network, where nothing fails by chance. */
export function calmOptions(isSynchronous: boolean, isFailsafe: boolean): Options {
  const base = optionsOf(SEED);
  return {
    ...base,
    memberCount: 3,
    isSynchronous,
    synchronousNodeCount: 1,
    isQuorum: false,
    isStrict: false,
    isFailsafe,
    isLeaseDefault: true,
    isBootstrapAsked: false,
    maximumLagBytes: 1_048_576,
    maximumLagOnSyncnodeBytes: -1,
    primaryStartTimeoutMs: 300_000,
    primaryRaceBackoffMs: 0,
    watchdog: 'off',
    permanentSlots: {},
    upstreams: new Map(),
    clockError: 0,
    networkDelayMs: 0.6,
    lossRate: 0,
    slowRate: 0,
    lostAnswerRate: 0,
    behavior: {
      ...base.behavior,
      recoveryMsMax: 300,
      replayMsMax: 20,
      replayLagMs: 1,
      checkpointMsMax: 100,
      promoteMsMax: 40,
      cloneMsMax: 1000,
      walsenderReadMsMax: 8,
      spreadCheckpoints: undefined,
      jobFailureRate: 0,
      hookRate: 0,
    },
  };
}

class TracedCluster {
  private readonly cluster: Cluster;
  /** By their names in the trace, which follow their first roles. */
  private readonly members = new Map<string, SimMember>();
  private readonly decided: { readonly member: string; readonly rule: Rule }[] = [];
  private readonly repairs: ((() => void) | undefined)[] = [];

  constructor(options: Options) {
    const mutant = { name: 'traced', without: 'nothing', decide: (decide: Decide) => this.recording(decide) };
    this.cluster = new Cluster(options, { isTraced: false, mutant });
  }

  /** A decision names only an id, which several rules may share. */
  private recording(decide: Decide): Decide {
    return (observation, memory) => {
      const { rule } = firstMatch(updateMemory(observation, memory).ctx);
      if (SHOWN_RULE.test(rule.id)) this.decided.push({ member: observation.self.name, rule });
      return decide(observation, memory);
    };
  }

  async start(): Promise<readonly string[]> {
    const { cluster } = this;
    await this.runFor(30);
    await this.runUntilHealthy();
    const rank = (member: SimMember): number =>
      member === cluster.leader() ? 2 : Number(cluster.ledger.sync.voters.includes(member.name));
    for (const member of cluster.members.toSorted((a, b) => rank(b) - rank(a)))
      this.members.set(`pg${this.members.size + 1}`, member);
    this.decided.length = 0;
    return [this.roles()];
  }

  /** Lets time pass, and returns the rules that decided on each member, in the order of their first use. */
  async run(length: string): Promise<readonly string[]> {
    await (length === 'until-healthy' ? this.runUntilHealthy() : this.runFor(Number.parseFloat(length)));
    const log = this.decided.splice(0);
    const decisions = [...this.members].flatMap(([alias, { name }]) => {
      const rules = log.filter(({ member }) => member === name).map(({ rule }) => rule);
      return [...new Set(rules)].map(({ id, title }) => `${alias} ${id} ${title}`);
    });
    return [...decisions, this.roles()];
  }

  act(command: string, [name = '', other = '']: readonly string[]): void {
    const { cluster } = this;
    const member = (): SimMember => this.member(name);
    const etcdLinks = cluster.members.flatMap((each) => bothWays(each.name, 'store'));
    const actions: Readonly<Record<string, () => unknown>> = {
      'power-off': () => cluster.crash(member()),
      'power-on': () => cluster.boot(member()),
      'cut-link': () => this.repairs.push(cutLinks({ cluster }, bothWays(member().name, this.member(other).name))),
      'cut-etcd': () => this.repairs.push(cutLinks({ cluster }, etcdLinks)),
      'fill-disk': () => this.repairs.push(HEALTH_STRIKES['disk-full']({ cluster, victim: member() })),
      'hang-postmaster': () => HEALTH_STRIKES['postmaster-hang']({ cluster, victim: member() }),
      repair: () => this.repairs.splice(0).forEach((repair) => repair?.()),
      pause: () => cluster.operator.pause(true),
      resume: () => cluster.operator.pause(false),
      'switchover-to': () => cluster.operator.switchoverTo(member().name),
      'crash-backend': () => crashBackend(member()),
      'truncate-wal': () => this.truncateWal(member()),
    };
    const action = actions[command];
    if (action === undefined) throw new Error(`unknown command "${command}"`);
    action();
  }

  private truncateWal(member: SimMember): void {
    const scene = { cluster: this.cluster, chance: new Chance(SEED), leader: this.member('pg1') };
    if (damage(scene, member) === Infinity) throw new Error('there is no WAL to truncate; run the cluster for longer');
  }

  private member(name: string): SimMember {
    const member = this.members.get(name);
    if (member === undefined) throw new Error(`unknown member "${name}"`);
    return member;
  }

  private roles(): string {
    const roleOf = ({ name, host: { server } }: SimMember): string => {
      if (server === undefined) return 'down';
      if (server.role === 'primary') return 'primary';
      return this.cluster.ledger.sync.voters.includes(name) ? 'synchronous standby' : 'replica';
    };
    return `=> ${[...this.members].map(([alias, member]) => `${alias} ${roleOf(member)}`).join(', ')}`;
  }

  /** A broken invariant throws, so that updating a trace cannot accept it. */
  private async runFor(seconds: number): Promise<void> {
    if (!(seconds > 0)) throw new Error('"run" needs a time such as 5s, or until-healthy');
    const { cluster } = this;
    await advance(cluster, cluster.agenda.nowMs + seconds * 1000, { count: 0, atRest: setImmediate });
    if (cluster.checker.violation !== undefined) throw new Error(cluster.checker.violation.message);
  }

  private async runUntilHealthy(): Promise<void> {
    const health = new Convergence(this.cluster);
    for (let seconds = 0; health.problem() !== undefined; seconds += 1) {
      if (seconds === HEALTHY_WITHIN_S) throw new Error(`the cluster is not healthy: ${health.problem()}`);
      await this.runFor(1);
    }
    // The leader needs a moment more to choose its synchronous standby.
    await this.runFor(5);
  }
}

function crashBackend({ host: { server } }: SimMember): void {
  if (server === undefined) throw new Error('PostgreSQL is not running');
  server.kill();
  server.files.exitedAfterCrash = true;
}

/** Returns the trace with its indented lines replaced by the output of this run. */
export async function replayTrace(text: string): Promise<string> {
  const lines: string[] = [];
  const print = (output: readonly string[]): void => void lines.push(...output.map((line) => `  ${line}`));
  let cluster: TracedCluster | undefined;
  for (const line of text.split('\n').filter((each) => !each.startsWith(' '))) {
    lines.push(line);
    if (line === '' || line.startsWith('#')) continue;
    const [command = '', ...args] = line.split(' ');
    if (/^start a?synchronous( failsafe)?$/.test(line)) {
      cluster = new TracedCluster(calmOptions(args[0] === 'synchronous', args[1] === 'failsafe'));
      print(await cluster.start());
    } else if (cluster === undefined) throw new Error('begin with "start synchronous" or "start asynchronous"');
    else if (command === 'run') print(await cluster.run(args.join(' ')));
    else cluster.act(command, args);
  }
  return lines.join('\n');
}
