// KN7500 to KN7999: the leader lease, failsafe grants and the HA loop.
import { defineError } from './problem.ts';

export const RUNTIME_ERRORS = {
  // Why the leader lease was lost. These are logged after "lost the leader lease: ".
  deadlinePassed: defineError({
    code: 'KN7501',
    message: 'the lease was not renewed before its deadline',
    hint: 'earlier warnings show why renewals failed; check etcd, the network and the load of this host',
  }),
  leaseExpired: defineError({
    code: 'KN7502',
    message: 'the lease expired or was revoked in etcd',
    hint: "check etcd's log for elections or slow disks, and whether a client revoked the lease",
  }),
  leaderKeyChanged: defineError({
    code: 'KN7503',
    message: 'the leader key was deleted or replaced',
    hint: 'run "kornakctl list" to see the current leader, and "kornakctl explain last-failover" for the reason',
  }),
  leaseAbandoned: defineError({
    code: 'KN7504',
    message: 'the lease was given up early: {reason}',
    hint: 'restore the network connection of this host; the member then rejoins the cluster',
  }),

  // Renewing the leader lease
  renewalWithheld: defineError({
    code: 'KN7510',
    message: 'not renewing the leader lease: {reason}',
    hint: 'unless the cause ends before the deadline, PostgreSQL is fenced and another member can take over',
  }),
  deadlineNotExtended: defineError({
    code: 'KN7511',
    message: 'could not extend the fencing deadline: {detail}',
    hint: 'check that the guard process is running, and that this host is not overloaded',
  }),
  keyMissingInFailsafe: defineError({
    code: 'KN7512',
    message: '{cause}; continuing as primary in failsafe mode',
    hint: 'no action is needed; the leader re-creates its key when etcd accepts writes',
  }),
  watchdogKeepaliveFailed: defineError({
    code: 'KN7513',
    message: 'could not send a keepalive to the watchdog: {detail}',
    hint: 'check the watchdog device; it resets this host if keepalives keep failing',
  }),

  // Failsafe grants
  grantsMissing: defineError({
    code: 'KN7520',
    message: 'failsafe mode needs a grant from every member in /failsafe, but some gave none: {detail}',
    hint: 'restore etcd or the listed members; otherwise PostgreSQL is fenced at the lease deadline',
  }),
  grantsUnreadable: defineError({
    code: 'KN7521',
    message: 'could not read the failsafe grants from the state directory: {detail}',
    hint: 'check the disk; this member cannot become leader until any earlier grant has expired',
  }),
  grantNotSaved: defineError({
    code: 'KN7522',
    message: 'could not save the failsafe grant: {detail}',
    hint: 'make the state directory writable; without this grant the primary cannot continue while etcd is down',
  }),

  // The HA loop
  loopStalled: defineError({
    code: 'KN7530',
    message: 'not renewing the member lease: the HA loop has not run for longer than ttl',
    hint: 'check the load and the storage of this host, and restart the agent if this continues',
  }),
  jobStuck: defineError({
    code: 'KN7531',
    message: 'a cancelled job did not stop: {activity}',
    hint: 'look for a hung PostgreSQL tool or user script on this host, then start the agent again',
  }),
  internalError: defineError({
    code: 'KN7599',
    message: 'internal error in {component}: {detail}',
    hint: 'this is a bug in Kornak; report it with this log',
  }),
} as const;
