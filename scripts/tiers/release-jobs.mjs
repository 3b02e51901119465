/**
 * The long jobs that decide a release however long they take, together with `npm test -- --all` and the jobs of up to a minute.
 * Each name includes its set of programs. docs/develop/releasing.md gives the check's duration.
 */
export const RELEASE_JOBS = [
  // The guide, an import, a restore and a real application.
  'guide/guide',
  'debian-13/import/check',
  'debian-13/restore/right-data',
  'applications/vendure',
  // The previous release: its interfaces, its agents beside this one, and what it stored and installed.
  'debian-13/upgrade/installed-previous',
  'upgrade/recorded-hosts',
  'debian-13/upgrade/rolling-upgrade',
  'upgrade/mixed-backups',
  'debian-13/upgrade/commands',
  'debian-13/upgrade/responses',
  // Lost commits and second primaries.
  'debian-13/chaos/loopback',
  'chaos/network',
  'sim/swarm',
  'sim/regressions',
  'hardware/damaged-wal',
  'hardware/power-and-disks',
  'debian-13/failsafe/failsafe',
  'debian-13/pause/pause',
  'debian-13/race/total-outage',
  'debian-13/cluster/store-outage',
  'debian-13/cluster/leader-cannot-return',
  'sync/revocation',
  'debian-13/sync/priority',
  'debian-13/sync/crashes',
  'sync/unchecked-wal',
  'debian-13/sync/strict-last-standby',
  // Capabilities whose real-cluster tests are too slow for `npm test -- --all`.
  'debian-13/admin/secure-cluster',
  'debian-13/demo/node-24',
  'debian-13/alerts/rules',
  'routing/drivers',
  'setup/installed',
  'debian-13/setup/scripts',
  // Quorum mode, which is setup's default for three nodes.
  'debian-13/setup/quorum-mode',
  'debian-13/sync/double-failure',
  'sync/failing-voters',
  // Tests of Git checkouts, which start too many programs for `npm test -- --all`.
  'setup/stale-checkout',
  'tiers/test-results',
];
