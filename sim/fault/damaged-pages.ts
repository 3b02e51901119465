// Invariant A9: a member with damaged pages is chosen only if no intact one can do the job.
import { Convergence } from '../check/convergence.ts';
import type { Cluster } from '../cluster/cluster.ts';
import type { SimMember } from '../cluster/member.ts';
import { beginFault, endFault } from '../database/disk-fault.ts';
import type { Options, PageDamage } from '../options.ts';
import { withOnlySiteLosses } from '../sites.ts';
import type { Chance } from '../time/chance.ts';
import { Recurring } from './recurring.ts';

const POLL_MS = 1_000;
const RANDOM_MS = 8_000;
/** Time for the members to publish their damage and tags. */
const SETTLE_MS = 15_000;
const WATCH_MS = 30_000;
const SAMPLE_MS = 10;

/** The roles before the damage. */
interface Roles {
  readonly cluster: Cluster;
  readonly leader: SimMember;
  /** Its tags make it the first choice for everything. */
  readonly favorite: SimMember;
  readonly other: SimMember;
}

interface Scenario {
  readonly options?: Partial<Options>;
  readonly damaged: readonly Exclude<keyof Roles, 'cluster'>[];
  readonly expected: string;
  /** Causes a choice, and returns the check of its result. */
  readonly begin: (roles: Roles) => () => boolean;
}

/** Without /sync, only the ranking keeps a damaged member from the lock. */
const ASYNCHRONOUS = { isSynchronous: false };

/** Returns whether `happens` has been true at any time since this call. */
function watch({ agenda }: Cluster, happens: () => boolean): () => boolean {
  let hasHappened = false;
  for (let ms = 0; ms < WATCH_MS; ms += SAMPLE_MS) agenda.after(ms, () => (hasHappened ||= happens()));
  return () => hasHappened;
}

function clonesAtFirstTry({ cluster }: Roles, member: SimMember): () => boolean {
  const { disk } = member.host;
  const before = disk.files;
  member.agent?.askToReinitialize({ force: false, fromLeader: false });
  const hasFailed = () => cluster.members.some(({ host }) => host.disk.files?.pageDamage === 'failed a clone');
  return () => disk.files !== undefined && disk.files !== before && !hasFailed();
}

const SCENARIOS: Readonly<Record<Exclude<PageDamage, 'random'>, Scenario>> = {
  standby: {
    damaged: ['favorite'],
    expected: 'only the intact replica is synchronous',
    begin:
      ({ cluster, other }) =>
      () =>
        cluster.ledger.sync.voters.join() === other.name,
  },
  'next-standby': {
    options: { memberCount: 4 },
    damaged: ['favorite'],
    expected: 'a switchover does not make the damaged replica synchronous',
    begin({ cluster, favorite, leader }) {
      cluster.operator.switchoverTo(cluster.ledger.sync.voters[0] ?? '');
      const wasListed = watch(cluster, () => cluster.ledger.sync.voters.includes(favorite.name));
      return () => cluster.leader() !== leader && !wasListed();
    },
  },
  failover: {
    options: ASYNCHRONOUS,
    damaged: ['favorite'],
    expected: 'the intact replica wins, unless it has less WAL',
    begin({ cluster, leader, favorite, other }) {
      const end = ({ host }: SimMember): number => host.disk.files?.log.lsn ?? 0;
      let winner = other;
      cluster.crash(leader);
      cluster.agenda.after(POLL_MS, () => (winner = end(favorite) > end(other) ? favorite : other));
      return () => cluster.leader() === winner;
    },
  },
  switchover: {
    options: ASYNCHRONOUS,
    damaged: ['favorite'],
    expected: 'a switchover without a candidate promotes the intact replica',
    begin({ cluster, other }) {
      cluster.operator.switchoverToAny();
      return () => cluster.leader() === other;
    },
  },
  'full-disk': {
    options: ASYNCHRONOUS,
    damaged: ['favorite'],
    expected: 'a primary with a full disk hands over to the intact replica',
    begin({ cluster, leader, other }) {
      beginFault(leader.host.disk, { kind: 'full', sinceMs: cluster.agenda.nowMs });
      cluster.agenda.after(WATCH_MS, () => endFault(leader.host.disk));
      return () => cluster.leader() === other;
    },
  },
  crash: {
    damaged: ['favorite', 'other'],
    expected: 'the only intact member recovers in place',
    begin({ cluster, leader }) {
      leader.host.server?.kill();
      return () => cluster.leader() === leader;
    },
  },
  'last-resort': {
    damaged: ['favorite', 'other'],
    expected: 'one damaged replica takes over, with the other as its synchronous standby',
    begin({ cluster, leader }) {
      cluster.crash(leader);
      return () => (cluster.leader() ?? leader) !== leader && cluster.ledger.sync.voters.length === 1;
    },
  },
  'clone-source': {
    damaged: ['favorite'],
    expected: 'a clone avoids the damaged replica',
    begin: (roles) => clonesAtFirstTry(roles, roles.other),
  },
  'clone-leader': {
    damaged: ['leader'],
    expected: 'a clone avoids the damaged leader',
    begin: (roles) => clonesAtFirstTry(roles, roles.favorite),
  },
};

/** A cluster with this damage, and no fault apart from the scenario's own. */
export function withOnlyPageDamage(options: Options, pageDamage: keyof typeof SCENARIOS): Options {
  const { sites: _, ...calm } = withOnlySiteLosses(options);
  return {
    ...calm,
    behavior: { ...calm.behavior, cloneMsMax: 1_000, recoveryMsMax: 300, spreadCheckpoints: undefined },
    pageDamage,
    permanentSlots: {},
    primaryStartTimeoutMs: 300_000,
    faultyMs: 90_000,
    ...SCENARIOS[pageDamage].options,
  };
}

function damage(cluster: Cluster, { name, host }: SimMember, forMs: number): void {
  const { files } = host.disk;
  if (files === undefined) return;
  cluster.trace.note('FAULT', () => `damaged pages (${name})`);
  files.pageDamage = 'found';
  cluster.agenda.after(forMs, () => (files.pageDamage = undefined));
}

function check(cluster: Cluster, { damaged, expected, begin }: Scenario): void {
  const { agenda, checker } = cluster;
  const leader = cluster.leader();
  const [favorite, other] = cluster.members.filter((member) => member !== leader);
  if (leader === undefined || favorite === undefined || other === undefined) return;
  const roles = { cluster, leader, favorite, other };
  favorite.tags = { failover_priority: 9, sync_priority: 9, clonefrom: true };
  for (const role of damaged) damage(cluster, roles[role], SETTLE_MS + WATCH_MS + POLL_MS);
  agenda.after(SETTLE_MS, () => {
    const holds = begin(roles);
    agenda.after(WATCH_MS, () => {
      checker.tally.disturbances += 1;
      if (!holds()) checker.fail('A9', `expected that ${expected}`);
    });
  });
}

export function damagedPages(cluster: Cluster, chance: Chance): Recurring {
  const { pageDamage } = cluster.options;
  const convergence = new Convergence(cluster);
  const recurring = new Recurring(cluster, chance, pageDamage === 'random' ? RANDOM_MS : POLL_MS, (next) => {
    if (pageDamage === 'random') {
      const victim = chance.pick(cluster.members);
      if (victim !== undefined) damage(cluster, victim, chance.between(POLL_MS, 3 * RANDOM_MS));
      next();
    } else if (pageDamage === undefined || convergence.problem() !== undefined) next();
    else check(cluster, SCENARIOS[pageDamage]);
  });
  if (pageDamage !== undefined) recurring.begin();
  return recurring;
}
