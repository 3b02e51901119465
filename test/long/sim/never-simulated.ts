/** Rules that no seed reaches, each with the reason. */
export const NEVER_SIMULATED: ReadonlyMap<string, string> = new Map([
  ['G05', 'a simulated PostgreSQL has no passwords; test/long/cluster/identity.test.ts tests it on a real server'],
  ['Q02', 'only test/long/sim/rare-rules.test.ts lets a restore overwrite a replica'],
  ['Q04', 'only test/long/sim/rare-rules.test.ts lets a restore overwrite a replica'],
  ['Q06', 'only test/long/sim/rare-rules.test.ts lets a restore overwrite a replica'],
  ['Q08', 'only test/long/sim/rare-rules.test.ts lets a restore overwrite a replica'],
  ['H15', 'only the seeds with a bad machine lose files; test/long/sim/bad-machine.test.ts runs them'],
  ['H45', 'no simulated member loses a volume; test/unit/core/fitness.test.ts tests the rule'],
  ['H47', 'no simulated member loses a volume; test/unit/core/fitness.test.ts tests the rule'],
  ['L45', 'only test/long/sim/shared-faults.test.ts makes new sessions fail'],
  ['T65', 'only test/long/sim/shared-faults.test.ts makes new sessions fail'],
  ['L37', 'only test/long/sim/library-change.test.ts changes a collation library'],
  ['T67', 'only test/long/sim/library-change.test.ts changes a collation library'],
  ['Q35', 'major upgrades are not simulated; test/unit/upgrade/recovery.test.ts tests the rule'],
  ['C05', 'only one cluster is simulated; test/unit/core/cluster-switch.test.ts tests the rule'],
  ['V38', 'only one cluster is simulated; test/unit/core/cluster-switch.test.ts tests the rule'],
  ['L20', 'a member acquires the lock only with its WAL receiver stopped, and nothing restarts the receiver'],
  ['B75', 'simulated members have no backups; test/unit/core/no-leader-method.test.ts tests the rule'],
  ['B05', 'a simulated leader never loses its data directory; a unit test tests the rule'],
  ['V40', '/initialize is only ever deleted manually, and a member with data restores it first'],
  ['D52', 'a simulated directory is complete or marked as unfinished; test/unit/core/healing.test.ts tests the rule'],
  ['D15', 'needs a recovery longer than primary_start_timeout; test/unit/core/healing.test.ts tests the rule'],
  ['D17', 'simulated clusters have the default primary_start_timeout; test/unit/core/healing.test.ts tests the rule'],
  ['M10', 'a simulated directory holds a cluster or nothing; test/unit/core/healing.test.ts tests the rule'],
  ['M30', 'a simulated standby comes up on the WAL that it has; test/unit/core/healing.test.ts tests the rule'],
  ['M37', 'simulated damage shows only at a start or a promotion; test/unit/core/healing.test.ts tests the rule'],
  ['M38', 'libraries are not simulated; test/long/cluster/updated-programs.test.ts tests the rule'],
  ['R57', 'nobody pauses replay in a simulated PostgreSQL; a unit test of the rules does'],
  ['Y30', 'the guard deadline passes before the leader key expires, so only rare-rules.test.ts reaches it'],
  [
    'Y28',
    'a lock is lost in pause only where a restart ends at the same moment; test/unit/core/paused.test.ts tests the rule',
  ],
  ['Y70', 'the operator stops PostgreSQL before starting it as a standby, and the stop is seen first'],
  ['G40', "agents bootstrap every seed's cluster; test/unit/core/conversion.test.ts tests the rule"],
  ...'F04 F05 F06 F07 K10 V22 V25'
    .split(' ')
    .map((id) => [id, 'only test/long/sim/mishaps.test.ts arranges its situation'] as const),
  ...'C45 C75 C77 C80 C85'
    .split(' ')
    .map(
      (id) =>
        [
          id,
          'the source of a simulated standby cluster is unreachable; test/unit/core/standby-cluster.test.ts tests the rule',
        ] as const,
    ),
]);

/** Rules that need so many coincidences that the seeds may or may not reach them. Each has a unit test. */
export const SELDOM_SIMULATED: ReadonlyMap<string, string> = new Map([
  ['D11', 'a synchronous standby becomes available during a recovery; primary-crashes.test.ts arranges that'],
  ['V48', 'the leader key is gone when maintenance mode ends; maintenance.test.ts arranges that'],
  ['Y88', 'the leader key is gone when maintenance mode ends; maintenance.test.ts arranges that'],
  ['Y78', 'the leader key of a paused standby cluster is gone; maintenance.test.ts arranges that'],
  ['V34', 'a restarted agent finds a rejected /config and no leader; test/sim/rejected-config.test.ts arranges that'],
  ['C72', 'a member of a standby cluster is empty and sees no other with data'],
  ['V62', 'a member has voted although it is behind the confirmed position'],
  ['K05', 'a voter takes long to start while the cluster has no leader'],
  ['Q25', 'a restore stops the cluster while a failsafe grant is in effect'],
  ['V37', 'the restored primary is lost before a replica has been rewound'],
  ['Y25', 'maintenance mode begins during a promotion or a start'],
  [
    'Y89',
    'a lease expires in maintenance mode, and etcd stops responding before the key is re-created; see rare-rules.test.ts',
  ],
  ['Y20', 'a leader in maintenance mode has the data of another cluster'],
  ['S07', 'a request changes after PostgreSQL has stopped; competing-switchovers.test.ts arranges that'],
  ['S18', 'a switchover is cancelled while the outcome of a write of /sync is unknown; see rare-rules.test.ts'],
  ['W30', 'a required watchdog breaks after the leader lock was acquired'],
  ['B65', 'a directory is empty while /sync names its member'],
  ['V46', 'a manual failover in maintenance mode finds no leader, and the candidate is slow; see rare-rules.test.ts'],
  ['S36', 'replay is blocked on the candidate of a switchover'],
  ['T70', 'the restart of a leader fails'],
]);
