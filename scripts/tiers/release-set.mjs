// The jobs that must pass before a release. A name that ends with a slash stands for all jobs in that folder.
// They start in this order, so the longest come first. Add a job only for what `npm test` and the others do not show.
export const RELEASE_SET = [
  // Installation on bare machines, then backup, restore, alerts, tuning, users, secrets, TLS and a major upgrade.
  'guide/guide',
  // Package updates, reboots and the virtual IP.
  'setup/update',
  'setup/adopt-server',
  'setup/drill',
  'disasters/',
  // Adding, removing and rebuilding machines.
  'setup/lifecycle',
  // Also S3, encryption, and a member of release 0.3.0.
  'backup/two-repositories',
  // PostgreSQL 18 to 19, with two repositories and a standby cluster.
  'major-upgrade/newest',
  'packaging/install',
  // Debian's layout, refusals, index rebuilds, and an upgrade that release 0.3.0 made.
  'major-upgrade/surroundings',

  // Compatibility: this version runs beside each release, opens what it stored, and keeps its interfaces.
  'upgrade/installed',
  'upgrade/older-setup',
  'upgrade/rolling-upgrade',
  'upgrade/responses',
  'upgrade/restore',
  // Compatibility with Patroni: moving there and back under writes, and the tools that were written for it.
  'mixed/migration',
  'interfaces/clients',

  'hardware/damaged-wal',
  'hardware/gray-network',
  'drivers/power-loss',
  'routing/etcd-leader',
  'debian-13/routing/haproxy-sessions',
  'hardware/watchdog',

  // One small real test of each capability, and the simulation.
  'npm-test',
];
