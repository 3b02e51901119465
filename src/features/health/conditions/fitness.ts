// What the members report about their own fitness to serve as the primary.
import { loginRepair } from '../../../api/switchover/login-repair.ts';
import type { MemberData } from '../../../core/model/cluster.ts';
import { concernText, refusedLoginText, whyMismatched, needsReindex } from '../../../core/model/fitness.ts';
import { type Condition, type Conditions, eachMember, type Symptom } from '../condition.ts';
import { bySetup, ctl, sentence } from '../fixes.ts';
import { leaderOf, type Snapshot } from '../snapshot.ts';

export const FITNESS_CONDITIONS = {
  volume_missing: {
    title: 'volume missing',
    severity: 'warning',
    about: 'member',
    hint: 'mount the volume; PostgreSQL then starts by itself',
    isNeverHeld: true,
    detect: eachKey((name, key) => described(`${name} cannot run PostgreSQL`, concernText(key, 'volume'))),
  },
  tablespace_unhealthy: {
    title: 'tablespace slow or failing',
    severity: 'warning',
    about: 'member',
    hint: 'check that disk, and switch over if it belongs to the primary',
    detect: eachKey((name, key) => described(`a disk of ${name} is unhealthy`, concernText(key, 'tablespace'))),
  },
  reloads_ignored: {
    title: 'PostgreSQL ignores reloads',
    severity: 'critical',
    about: 'member',
    hint: 'correct that file; the agent then continues by itself',
    detect: eachMember(({ name, key }, snapshot) => snapshot.view && key && ignoredReloads(name, key, snapshot)),
  },
  primary_incompatible: {
    title: 'primary does not match its data',
    severity: 'critical',
    about: 'member',
    hint: 'if it is rebuilding indexes, wait; otherwise switch over to a member that matches, install the library, or rebuild the indexes on text',
    hurtsClients: true,
    heldWith: 'no_primary',
    detect: eachKey((name, key, isPrimary) => {
      if (!isPrimary) return [];
      if (needsReindex(key)) return [closedPrimary(name, key)];
      return described(`queries on the primary ${name} may fail or give wrong results`, whyMismatched(key));
    }),
  },
  replica_incompatible: {
    title: 'replica does not match its data',
    severity: 'warning',
    about: 'member',
    hint: 'install the same extensions, locales, C library and ICU versions as on the primary',
    heldWith: 'member_down',
    detect: eachKey((name, key, isPrimary) => {
      if (!isPrimary && needsReindex(key)) return [withdrawnReplica(name, key)];
      const causes = concernText(key, 'library') === undefined ? [`collation_mismatch/${name}`] : [];
      return isPrimary ? [] : described(`${name} is chosen last in a failover`, whyMismatched(key), causes);
    }),
  },
  shared_memory_lost: {
    title: 'shared memory lost',
    severity: 'warning',
    about: 'member',
    hint: 'find what removes files from /dev/shm, such as RemoveIPC in logind.conf',
    delay: 'none',
    detect: eachKey((name, key) =>
      described(`the agent restarted PostgreSQL on ${name}`, concernText(key, 'restarted')),
    ),
  },
  login_refused: {
    title: 'replication or rewind login refused',
    severity: 'warning',
    about: 'member',
    hint: 'run "kornakctl doctor" for the command that repairs it, before any restart or switchover',
    detect: eachMember(({ name, key }, snapshot) => snapshot.view && key && refusedLogins(name, key, snapshot)),
  },
} satisfies Conditions;

function eachKey(find: (name: string, key: MemberData, isPrimary: boolean) => readonly Symptom[]): Condition['detect'] {
  return eachMember(
    ({ name, key }, snapshot) =>
      snapshot.view && key && find(name, key, name === leaderOf(snapshot) && key.role === 'primary'),
  );
}

function described(effect: string, detail: string | undefined, causes: readonly string[] = []): readonly Symptom[] {
  return detail === undefined ? [] : [{ summary: `${effect}: ${detail}`, causes }];
}

function ignoredReloads(name: string, key: MemberData, snapshot: Snapshot): readonly Symptom[] {
  const isSynchronous = (snapshot.view?.config.value?.synchronousMode ?? 'off') !== 'off';
  const asPrimary = isSynchronous
    ? 'change its synchronous standbys, so commits hang if one fails'
    : 'apply a changed setting, or start again after a crash';
  const loss = key.role === 'primary' ? asPrimary : 'vote, be promoted or follow a new primary';
  return described(`PostgreSQL ignores every reload on ${name}, which cannot ${loss}`, concernText(key, 'reload'));
}

function closedPrimary(name: string, key: MemberData): Symptom {
  return {
    summary: `the primary ${name} rejects applications until it has rebuilt the indexes on text: ${concernText(key, 'reindex')}`,
    fix: 'Wait for the rebuild. If it has failed, repair the cause as the superuser or drop the index, and the primary opens by itself.',
    commands: [ctl('alerts', 'runbook', 'primary_incompatible')],
  };
}

function withdrawnReplica(name: string, key: MemberData): Symptom {
  return {
    summary: `${name} serves no reads, and is not promoted automatically: ${whyMismatched(key)}`,
    evidence: [`as the primary, it would first reject applications: ${concernText(key, 'reindex')}`],
    causes: ['release_mismatch/'],
    fix: 'Finish the upgrade of all hosts, or give this one the C library and ICU of the primary.',
  };
}

/** Roles are replicated, so one repair serves all members. Each server has its own pg_hba.conf. */
function refusedLogins(name: string, { kornak }: MemberData, snapshot: Snapshot): readonly Symptom[] {
  return (kornak?.refusedLogins ?? []).map((login) => {
    const { fix, command } = loginRepair(name, login);
    return {
      summary: refusedLoginText(name, login),
      topic: `login ${login.purpose} ${login.cause === 'hba' ? `${name} ${login.server}` : login.cause}`,
      evidence: [`open connections keep working, but ${name} may not rejoin after a restart or a change of primary`],
      fix: sentence(fix),
      commands: [command],
      ...(login.cause === 'hba' &&
        bySetup(
          snapshot,
          'Remove any rule in the cluster file that rejects this login, and restore the access rules.',
        )),
    };
  });
}
