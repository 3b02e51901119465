import type { RuleId } from '../../model/rule.ts';

/**
 * The priority of every rule: the first one that matches decides. docs/internals/decisions.md has the same list with titles.
 */
// oxfmt-ignore
export const RULE_ORDER: readonly RuleId[] = [
  // Leaving maintenance mode: restore fencing before anything else happens.
  'Y05', 'Y85', 'Y86', 'Y87', 'Y88', 'Y89', 'W10',
  // A primary in maintenance mode, one that no agent has managed yet, or one just initialized is not fenced.
  'Y10', 'Y15', 'Y20', 'Y25', 'Y28', 'Y30', 'Y35', 'Y40', 'Y45', 'Y50', 'F04', 'F05', 'F06', 'F07',
  // Fencing: a server that may accept writes without the lease is handled whatever else is going on.
  'F10', 'F20', 'F25', 'F28', 'F30', 'F35', 'F40', 'F50', 'H10', 'H15',
  // The agent is shutting down or being replaced.
  'X10', 'X15', 'X20', 'X30', 'X40',
  // The primary is unfit to lead.
  'H20', 'H30', 'H40',
  // Operator requests that must be answered while a job runs.
  'N10', 'N20', 'S05', 'T10', 'T20', 'T30', 'T40',
  // A restore needs this replica's disk.
  'Q02',
  // The running job is cancelled or awaited. The rules below run only when there is none, or a background one.
  'D11', 'D15', 'D17', 'K05', 'J10', 'J20',
  // A restore is replacing the cluster's data.
  'Q10', 'Q20', 'Q25', 'Q30', 'Q35', 'Q40', 'Q50',
  // A missing volume must not be mistaken for damage.
  'H45', 'H47',
  // Damaged WAL. These come before every rule that starts PostgreSQL.
  // First act on damage that is known: keep a standby's extra WAL, and replace a primary that lost some.
  'K10', 'K20', 'K30', 'K40',
  // Then look for it: read a crashed primary's WAL, and compare its end with the standbys' positions.
  'K50', 'K55', 'K60',
  // Conditions that block all other work: a refused login, maintenance mode, no etcd, another cluster's data.
  'G05', 'Y55', 'Y60', 'Y65', 'Y70', 'Y75', 'Y80', 'U10', 'U15', 'U20', 'U25', 'U30', 'Y95', 'G10', 'G20', 'G30',
  'G40', 'M10',
  // Before a clone, which may take hours: a member that may have voted cannot give a failsafe grant.
  'R10',
  // A restore is overwriting this replica, which may also take hours.
  'Q04', 'Q06', 'Q08',
  // Bootstrap and clone.
  'B05', 'B10', 'B20', 'B30', 'B40', 'C72', 'C75', 'C77', 'C80', 'C85', 'B50', 'B55', 'B60', 'B65', 'B70', 'B75', 'B80',
  // Conversion to and from a standby cluster.
  'C05', 'C10', 'C15', 'C20', 'C25',
  // Switchover.
  'S07', 'S08', 'S10', 'S15', 'S18', 'S20', 'S30', 'S35', 'S37', 'S38', 'S40',
  // Preconditions for leading, then restarts.
  'W20', 'W30', 'P05', 'T50', 'T60', 'T65', 'T67', 'T70',
  // This member holds the leader lock and is not the primary yet.
  'L10', 'L15', 'L20', 'L30', 'L32', 'L35', 'L37', 'L40', 'L45', 'L50',
  // PostgreSQL is down, or must be stopped for a repair.
  'H50', 'M20', 'M30', 'D10', 'D12', 'D13', 'D20', 'D30', 'D32', 'D40', 'D50', 'D52', 'D53', 'D54', 'D55', 'D57',
  'D60', 'D70',
  // This member is the primary.
  'P07', 'P10', 'S36', 'P90',

  // THE ELECTION: the cluster has no leader, or its leader is suspected. docs/internals/elections.md draws the phases,
  // and test/sim/traces has examples. A rule stops matching once its work is done, so a standby moves down this list.
  //
  // 1. Stay out while the old leader may continue, or its successor needs no help.
  'V02', // This member has given the leader a failsafe grant.
  'V05', // WAL still arrives, and primary_race_backoff has not passed.
  'V08', // The lock was released, and the successor does not need this member's vote.
  // 2. Find the final WAL position. A vote that is too low could elect a member without the acknowledged commits.
  'V07', // After V10, fetch a silent leader's last WAL from a replica outside /sync, to save it a rewind. V10 then repeats.
  'V09', // After a restart, fetch missing WAL from another standby. This precedes V10, which would end the fetch.
  'V10', // Stop the WAL receiver, so that this member confirms no more commits of the old primary.
  'V20', // After a restart, replay the local WAL to find its end.
  'V22', // Received WAL is unreadable: restart PostgreSQL, so that V09 can fetch it again.
  'V25', // Do not vote if the last leader's data was replaced with an older copy.
  'V26', // Do not vote while the WAL is in doubt.
  // 3. Vote. This precedes the checks below, because the WAL of a member that may not lead still counts.
  'V28', // The lock was released, and the rules below would let this member win: acquire it without writing a vote.
  'V30', // Publish the position in etcd.
  // 4. Stop here if this member is barred from leading.
  'V35', // It has the nofailover tag.
  'V37', // Its data predates a restore.
  'V38', // It lacks the last WAL of the cluster that handed over the primary role.
  'V40', // etcd has no system identifier to compare its data with.
  'V45', // /sync is invalid, so only the last leader certainly has every commit.
  'V47', // It is not listed in /failsafe, so the leader may be running without its grant.
  'V46', // The cluster is in maintenance mode, and no operator has named this member.
  // 5. Wait for the old leader, where votes alone do not protect its commits.
  'V48', // It ran without a guard, and may still acknowledge commits.
  'V49', // etcd has just held an election, and it has not had time to renew its lease.
  'V50', // Its key vanished, and its lease may not have expired yet.
  'V55', // After a total outage, it may return with WAL that no other member has.
  // 6. Leave the lock to others if this member is unfit, or may lack commits.
  'V60', // It cannot be promoted now, or another member was requested or is healthier.
  'V62', // WAL that it should have is missing.
  'V65', // It is not in /sync. If a manual failover names it, this rule acquires the lock after a wait.
  'V70', // Replication is asynchronous, and it lags by more than maximum_lag_on_failover.
  'V72', // It is on an old timeline, and check_timeline is on.
  // 7. Count the votes. These are the four results of elect() in core/election/election.ts.
  'V76', // Wait: more votes are expected.
  'V78', // Wait: a better candidate has its turn.
  'V80', // Acquire the lock. L20 to L40 above then promote this member, and R10 withdraws the others' votes.
  'V85', // Stay a replica: there are too few votes, or another primary is running.

  // This member is a standby leader or a replica: choose the upstream and apply settings.
  'C30', 'C40', 'C45', 'C50', 'R12', 'R15', 'R18', 'R20', 'R22', 'R30', 'R40', 'R57', 'R60',
  // Diagnose why replication is down before restarting the WAL receiver.
  'M35', 'M37', 'M38', 'M40', 'M50', 'C60', 'C70', 'C90', 'R80', 'R82',
  // Routine work of a replica.
  'R50', 'R55', 'R90', 'Z90',
];
