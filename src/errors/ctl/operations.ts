// Commands that change a cluster.
import { defineError } from '../problem.ts';

export const OPERATIONS_ERRORS = {
  noLeader: defineError({
    code: 'KN2201',
    message: 'This cluster has no leader',
    hint: 'run "kornakctl explain" to see why, or "kornakctl failover --candidate NAME" to promote a member',
    isPatroniText: true,
  }),
  notTheLeader: defineError({
    code: 'KN2202',
    message: 'Member {name} is not the leader of cluster {cluster}',
    hint: 'the current leader is {leader}',
    isPatroniText: true,
  }),
  noCandidates: defineError({
    code: 'KN2203',
    message: 'No candidates found to {action} to',
    hint: 'start a replica that is not tagged nofailover',
    isPatroniText: true,
  }),
  candidateRequired: defineError({
    code: 'KN2204',
    message: 'Failover could be performed only to a specific candidate',
    hint: 'pass --candidate with one of: {names}',
    isPatroniText: true,
  }),
  alreadyLeader: defineError({
    code: 'KN2205',
    message: 'Member {name} is already the leader of cluster {cluster}',
    hint: 'choose one of: {names}',
    isPatroniText: true,
  }),
  invalidCandidate: defineError({
    code: 'KN2206',
    message: 'Member {name} does not exist in cluster {cluster} or is tagged as nofailover',
    hint: 'choose one of: {names}',
    isPatroniText: true,
  }),
  scheduleWhilePaused: defineError({
    code: 'KN2207',
    message: "Can't schedule {action} in the paused state",
    hint: 'run "kornakctl resume" first, or omit --scheduled',
    isPatroniText: true,
  }),
  alreadyPaused: defineError({
    code: 'KN2208',
    message: 'Cluster is already paused',
    hint: 'run "kornakctl resume" to leave maintenance mode',
    isPatroniText: true,
  }),
  notPaused: defineError({
    code: 'KN2209',
    message: 'Cluster is not paused',
    hint: 'no action is needed; automatic failover is already enabled',
    isPatroniText: true,
  }),
  noConfigKey: defineError({
    code: 'KN2210',
    message: 'The config key does not exist in the cluster {cluster}',
    hint: 'initialize the cluster or wait for a leader, which creates the key',
    isPatroniText: true,
  }),
  invalidPair: defineError({
    code: 'KN2211',
    message: 'Invalid parameter setting {pair}',
    hint: 'use the form PATH=VALUE with a YAML value',
    isPatroniText: true,
  }),
  invalidPairValue: defineError({
    code: 'KN2212',
    message: 'Invalid parameter setting {pair}',
    hint: 'the value {detail}',
    isPatroniText: true,
  }),
  invalidYaml: defineError({
    code: 'KN2213',
    message: 'could not read the new configuration: {detail}',
    hint: 'supply a valid YAML mapping',
  }),
  invalidChange: defineError({
    code: 'KN2214',
    message: 'the configuration was not changed: {detail}',
    hint: 'correct the value and run the command again',
  }),
  trialFailed: defineError({
    code: 'KN2215',
    message: 'the configuration was not changed: it failed validation on {name}: {detail}',
    hint: 'correct the values reported above, or pass --no-trial to write them anyway',
  }),
  overriddenLocally: defineError({
    code: 'KN2216',
    message: 'changing {setting} has no effect on {name}, which overrides it in {source}',
    hint: 'remove the local setting and run "kornakctl reload {cluster} {name}"',
  }),
  invalidStandbyTarget: defineError({
    code: 'KN2217',
    message: 'invalid standby cluster setting: {detail}',
    hint: 'correct the option and run the command again',
  }),
  standbyTargetRequired: defineError({
    code: 'KN2218',
    message: 'At least --host, --port or --restore-command should be specified',
    hint: 'pass the address of the remote primary, or a command that fetches its archived WAL',
    isPatroniText: true,
  }),
  noLeaderToChange: defineError({
    code: 'KN2219',
    message: 'Cluster has no leader, {change} is not possible',
    hint: 'run "kornakctl explain" to see why the cluster has no leader',
    isPatroniText: true,
  }),
  sourceIsPrimary: defineError({
    code: 'KN2260',
    message: 'cannot promote {cluster}: its source {address} is still a primary',
    hint: 'run "kornakctl demote-cluster" on the source cluster, or stop it',
  }),
  sourceUnknown: defineError({
    code: 'KN2261',
    message: 'cannot promote {cluster}: could not confirm that its source has stopped accepting writes: {detail}',
    hint: 'make sure that the source cannot accept writes, then run the command without --require-source-stopped',
  }),
  alreadyInState: defineError({
    code: 'KN2220',
    message: 'Cluster is already in the required state',
    hint: 'no action is needed; "kornakctl list" shows a Standby Leader in a standby cluster',
    isPatroniText: true,
  }),
  optionNotApplied: defineError({
    code: 'KN2248',
    message: 'cluster {cluster} is already {state}, so {option} was not applied',
    hint: '{remedy}',
  }),
  isNamespace: defineError({
    code: 'KN2221',
    message: '{cluster} is a namespace that contains other clusters: {clusters}',
    hint: 'remove those clusters one at a time',
  }),
  removeNameMismatch: defineError({
    code: 'KN2222',
    message: 'Cluster names specified do not match',
    hint: 'nothing was removed; enter the cluster name exactly',
    isPatroniText: true,
  }),
  removeNotAware: defineError({
    code: 'KN2223',
    message: 'You did not exactly type "Yes I am aware"',
    hint: 'nothing was removed; enter the phrase without the quotes',
    isPatroniText: true,
  }),
  removeLeaderMismatch: defineError({
    code: 'KN2224',
    message: 'You did not specify the current leader of the cluster',
    hint: 'nothing was removed; enter the name of the leader shown in the table',
    isPatroniText: true,
  }),
  bootstrapMemberRequired: defineError({
    code: 'KN2225',
    message: 'no member was chosen to initialize the cluster',
    hint: "pass --member NAME, or -c with that member's configuration file",
  }),
  notAnAgent: defineError({
    code: 'KN2226',
    message: 'the server at {url} is not a Kornak agent',
    hint: 'check restapi.connect_address and restapi.listen',
  }),
  otherCluster: defineError({
    code: 'KN2227',
    message: 'the agent at {url} belongs to cluster {scope}, not to {cluster}',
    hint: 'check the cluster name, or pass the configuration file of another member',
  }),
  bootstrapFailed: defineError({
    code: 'KN2228',
    message: 'bootstrap failed on {name}: {detail}',
    hint: 'read the log of that member, fix the cause and run the command again',
  }),
  bootstrapTimeout: defineError({
    code: 'KN2229',
    message: '{name} is still initializing the cluster after {minutes} minutes',
    hint: 'the bootstrap continues; follow it with "kornakctl events --follow"',
  }),
  reinitStartFailed: defineError({
    code: 'KN2230',
    message: '{name} is in state "{state}"',
    hint: 'run "kornakctl list" to see the cause',
  }),
  reinitStuck: defineError({
    code: 'KN2231',
    message: '{name} is making no progress with its copy: {detail}',
    hint: 'the member keeps retrying; run "kornakctl list" to see the cause',
  }),
  reinitLost: defineError({
    code: 'KN2232',
    message: 'the agent on {name} has no record of a completed copy',
    hint: 'if the agent was restarted, it has lost the request; run "kornakctl reinit CLUSTER MEMBER" again',
  }),
  reinitTimeout: defineError({
    code: 'KN2233',
    message: 'reinitialization of {names} did not complete within {seconds} seconds',
    hint: 'the copy continues; follow it with "kornakctl list", and raise --timeout next time',
  }),
  updateIncomplete: defineError({
    code: 'KN2288',
    message: 'the update is incomplete: {detail}',
    hint: 'run the command again with that package, or leave kornak out with --only',
  }),
  reinitOfLeader: defineError({
    code: 'KN2289',
    message: 'cannot reinitialize {name}, because it is the leader',
    hint: 'move the primary with "kornakctl switchover" first',
  }),
  reinitLastGoodCopy: defineError({
    code: 'KN2290',
    message: 'the primary {leader} has damaged pages, and the only good copy may be on {names}',
    hint: 'switch over to a member with a good copy, and reinitialize {leader} instead',
  }),
  spareBehind: defineError({
    code: 'KN2291',
    message: 'without {names}, all commits would wait for {spare}, which is {lag} behind',
    hint: 'run the command again when "kornakctl list" shows that {spare} has caught up, or tag {spare} with nosync so that commits never wait for it',
  }),
  restartStopped: defineError({
    code: 'KN2292',
    message: 'did not restart {skipped}: PostgreSQL on {name} is not known to be running after its restart',
    hint: 'the same cause could stop them too; run "kornakctl list" and read the log of {name}, and once it is running, run "kornakctl restart {cluster} {names}"',
  }),
  restartUndecided: defineError({
    code: 'KN2293',
    message: '{name} has not finished testing the changed settings, so it is unknown whether it needs a restart',
    hint: 'read the log of {name}; when "kornakctl list" shows a pending restart, run the command again',
  }),
  noDivergence: defineError({
    code: 'KN2234',
    message: 'no divergence was reported',
    hint: 'run "kornakctl divergence list", which also shows discarded records',
  }),
  noSuchDivergence: defineError({
    code: 'KN2235',
    message: 'no member reported a divergence with ID {id}',
    hint: 'run "kornakctl divergence list" to see the IDs',
  }),
  ambiguousDivergence: defineError({
    code: 'KN2236',
    message: 'more than one divergence may match',
    hint: 'pass CLUSTER MEMBER ID; known records: {records}',
  }),
  discardUnknown: defineError({
    code: 'KN2237',
    message: '{name} did not answer, so the divergence may or may not have been discarded: {detail}',
    hint: 'run "kornakctl divergence list" to check',
  }),
  rollingNotHealthy: defineError({
    code: 'KN2238',
    message: 'the cluster was not ready after {seconds} seconds: {detail}',
    hint: 'fix the cause, or raise --timeout',
  }),
  rollingSwitchoverScheduled: defineError({
    code: 'KN2239',
    message: 'cannot restart while a switchover is scheduled',
    hint: 'wait for it, or cancel it with "kornakctl flush CLUSTER switchover"',
  }),
  rollingPaused: defineError({
    code: 'KN2240',
    message: 'cannot restart while the cluster is paused',
    hint: 'run "kornakctl resume" first',
  }),
  rollingConfigRejected: defineError({
    code: 'KN2241',
    message: '{name} has rejected the configuration, so a restart would not apply it: {detail}',
    hint: 'correct the configuration first',
  }),
  rollingStillPending: defineError({
    code: 'KN2242',
    message: '{name} still has a pending restart after {count} restarts',
    hint: 'run "kornakctl list" to see which parameter is pending',
  }),
  rollingMemberGone: defineError({
    code: 'KN2243',
    message: '{name} is no longer a member of the cluster',
    hint: 'start its agent, or pass --anew if it has been removed permanently',
  }),
  rollingStepFailed: defineError({
    code: 'KN2244',
    message: '{action} of {name} failed: {detail}',
    hint: 'run "kornakctl list" and read the log of that member',
  }),
  leaderUnchanged: defineError({
    code: 'KN2245',
    message: 'the {action} did not take place: {detail}',
    hint: 'run "kornakctl events" to see why',
  }),
  leaderUnconfirmed: defineError({
    code: 'KN2246',
    message: 'the {action} has not finished after {duration}, and may still succeed: it is waiting for {awaited}',
    hint: 'check "kornakctl list" and "kornakctl events" before you repeat the request',
  }),
  rollingAwaitsReplay: defineError({
    code: 'KN2247',
    message: '{name} is a delayed replica, and cannot use a lowered parameter until it has replayed that change',
    hint: 'restart it again when its recovery_min_apply_delay has passed',
  }),
  planChanged: defineError({
    code: 'KN2294',
    message: 'the plan has changed since it was shown: {detail}',
    hint: 'nothing was changed; start again, and check the new plan before you confirm it',
  }),
  rollingUnconfirmed: defineError({
    code: 'KN2295',
    message:
      'the rolling restart has stopped, because the rest differs from the confirmed plan; still to restart: {steps}',
    hint: 'start a rolling restart again to see the new plan and confirm it',
  }),
  noSuchSite: defineError({
    code: 'KN2296',
    message: 'Site {site} does not exist in cluster {cluster}',
    hint: 'names are case-sensitive; the sites of the running members are: {sites}',
    isPatroniText: true,
  }),
  candidateAndSite: defineError({
    code: 'KN2297',
    message: '--candidate and --site are mutually exclusive options',
    hint: 'omit --site',
    isPatroniText: true,
  }),
  candidateOutsideSite: defineError({
    code: 'KN2298',
    message: 'Member {name} does not exist in site {site} of cluster {cluster} or is tagged as nofailover',
    hint: 'choose one of: {names}',
    isPatroniText: true,
  }),
} as const;
