import { expect, test } from 'vitest';
import { simulate } from '../../../sim/run.ts';

test.each([
  { seed: 10_470, found: 'a promotion waited forever for a server that had been killed' },
  { seed: 33_065, found: 'a switchover waited forever to write after the leader key had expired in failsafe mode' },
  { seed: 209, found: 'failsafe grants kept a leader forever although its key and PostgreSQL were gone' },
  { seed: 21_023, found: 'the maintenance marker was cleared while backends had outlived their postmaster' },
  {
    seed: 673,
    found: 'a primary that crashed during an etcd outage restarted with synchronous standbys not yet in effect',
  },
  {
    seed: 19,
    found: 'a primary stopped for a switchover restarted without a guard after a period as a standby cluster',
  },
  {
    seed: 26,
    found: 'the checkers protected commits of a former primary after a manual failover that accepted data loss',
  },
  { seed: 4_000_100, found: 'the model took unreadable WAL for readable once a standby had passed it on' },
  { seed: 1_000_191, found: 'a standby with damaged WAL took over after the only other copy had failed to send it' },
  { seed: 1_000_974, found: 'a replica took the vote of a last leader whose PostgreSQL was down for its return' },
  { seed: 67, found: "a member that missed two restores from other clusters' backups refused to start" },
  { seed: 465, found: 'a fenced primary was restarted under its lease although another member held the lock' },
  { seed: 334, found: 'a former primary followed before its WAL was compared, and confirmed commits that it lacked' },
  { seed: 867, found: 'an early follower confirmed WAL that the winner lost to damage, which is a listed exception' },
  { seed: 84, found: 'a diverged standby without an agent showed as streaming for a moment, and was added to /sync' },
  { seed: 140, found: 'WAL was discarded based on a divergence record that predated further streaming' },
])('seed $seed: $found', async ({ seed }) => {
  expect((await simulate({ seed })).violation).toBeUndefined();
});
