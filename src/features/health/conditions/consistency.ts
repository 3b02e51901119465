// Members run the same versions and settings, agree on the time, and are the only ones to start their PostgreSQL.
import { recordField } from '../../../core/layout/fields.ts';
import type { JsonRecord } from '../../../core/basics/json-record.ts';
import { serverVersion } from '../../../core/model/server-version.ts';
import { durationText } from '../../../core/model/units.ts';
import { masked } from '../../../core/settings/mask.ts';
import { shellCommand } from '../../../system/shell-quote.ts';
import {
  type Assessment,
  type Conditions,
  eachMember,
  type Fix,
  type Symptom,
  type Symptoms,
  wholeCluster,
} from '../condition.ts';
import { agentUnit, bySetup, ctl, replaceAgent, restartEtcd } from '../fixes.ts';
import { type MemberSnapshot, type Snapshot, startupOf } from '../snapshot.ts';
import { dropHazard, unregisterCommand, unregisterSteps } from '../../../postgres/access/conf/debian-clusters.ts';
import { whileMixed } from './releases.ts';

const SKEW_MS_MAX = 1_000;
const SETUP_MS = 3_600_000;

export const CONSISTENCY_CONDITIONS = {
  competing_service: {
    title: 'competing service',
    severity: 'critical',
    about: 'member',
    heldBySetupMs: SETUP_MS,
    hint: 'turn it off, or a former primary could come back as a second primary. Do not stop it now, because that may stop PostgreSQL',
    detect: eachMember((member) =>
      startupOf(member)?.other_services?.map(({ kind, name, file }) => {
        const isDebian = kind === 'debian-cluster';
        return {
          summary: `${isDebian ? `Debian's cluster ${name}` : name} would start the data directory of ${member.name} at the next boot`,
          evidence: [
            `${file} ${isDebian ? 'is not set to manual or disabled' : 'is enabled and uses the same data directory'}`,
          ],
          commands: [isDebian ? `echo disabled > ${shellCommand(file)}` : shellCommand('systemctl', 'disable', name)],
        };
      }),
    ),
  },
  old_debian_cluster: {
    title: 'registered under an old version',
    severity: 'critical',
    about: 'member',
    heldWith: 'member_down',
    hint: 'unregister that cluster before you remove the old version',
    detect: eachMember((member) =>
      startupOf(member)?.older_debian_clusters?.map((each) => ({
        summary: dropHazard(each, member.name),
        evidence: [`${each.dir} belongs to an earlier version than ${each.data_dir}`],
        ...(each.is_in_use
          ? { fix: unregisterSteps(each, each.data_dir) }
          : { commands: [shellCommand(...unregisterCommand(each))] }),
      })),
    ),
  },
  settings_rejected: {
    title: 'settings rejected',
    severity: 'warning',
    about: 'cluster',
    hint: 'correct or remove the setting',
    detect: wholeCluster((snapshot) => snapshot.view && rejectedSettings(snapshot)),
  },
  pending_restart: {
    title: 'restart pending',
    severity: 'warning',
    about: 'cluster',
    quiet: 'advice',
    hint: 'restart these members at a quiet time. A rolling restart switches over before it restarts the leader',
    detect: wholeCluster(pendingRestart),
  },
  clock_skew: {
    title: 'clocks differ',
    severity: 'warning',
    about: 'member',
    quiet: 'advice',
    hint: 'turn on time synchronization there. Failover does not depend on clocks, but logs, schedules and point-in-time restores do',
    detect: clockSkew,
  },
  version_mismatch: {
    title: 'versions differ',
    severity: 'warning',
    about: 'cluster',
    quiet: 'advice',
    hint: 'install the same versions on every member',
    detect: wholeCluster((snapshot) => [
      ...mismatch('PostgreSQL', snapshot.members.map(serverOf), {
        fix: 'Install the same minor version on every member, and restart them.',
        commands: [ctl('restart', snapshot.cluster, '--rolling')],
        ...(snapshot.isFromSetup && UPDATE),
        ...whileMixed(snapshot),
      }),
      ...mismatch(
        'the agent',
        snapshot.members.map((member) => [member.name, agentOf(member)]),
        {
          fix: 'Finish the upgrade: install the same version of Kornak on the other members. The command replaces a Kornak agent without stopping PostgreSQL.',
          commands: [replaceAgent(agentUnit(snapshot))],
          ...(snapshot.isFromSetup && UPDATE),
          ...whileMixed(snapshot),
        },
      ),
    ]),
  },
  // `collation_mismatch` covers the default collations. Whether a column uses another one is not known.
  platform_mismatch: {
    title: 'platforms differ',
    severity: 'info',
    about: 'cluster',
    ids: ['version-mismatch'],
    quiet: 'advice',
    hint: 'install the same release of the operating system on all members. Rebuild the indexes whose collation has changed',
    detect: wholeCluster((snapshot) => [
      ...mismatch('the collation libraries', snapshot.members.map(librariesOf), {}),
      ...mismatch(
        'etcd',
        snapshot.etcd?.endpoints.map(({ url, version }) => [url, version && `etcd ${version}`]) ?? [],
        {
          fix: 'Finish the upgrade of etcd, one member at a time.',
          commands: [restartEtcd(snapshot)],
          ...(snapshot.hasSetupEtcd && UPDATE),
          ...whileMixed(snapshot),
        },
      ),
    ]),
  },
} satisfies Conditions;

const UPDATE: Fix = {
  fix: 'Finish the update. Run the command where you keep the cluster file.',
  commands: [ctl('setup', 'update', 'cluster.yml')],
};

/** A change that several members have rejected is one symptom. */
function rejectedSettings(snapshot: Snapshot): Symptoms {
  const { cluster, members, isFromSetup } = snapshot;
  const all = members.map(({ name, key }) => ({ name, ...key?.kornak?.settings }));
  const symptom = (names: readonly string[], what: string, reason: string): Symptom => ({
    member: names[0],
    summary: `${what} was rejected by ${names.join(', ')}, so the earlier settings stay in effect: ${masked(reason)}`,
  });
  const shared = [...new Set(all.flatMap(({ refused }) => refused ?? []))].map((reason) => {
    const names = all.filter(({ refused }) => refused === reason).map(({ name }) => name);
    const fix = `Correct or remove the setting${isFromSetup === true ? ', also in the cluster file if it is there' : ''}.`;
    return { ...symptom(names, 'the cluster configuration', reason), fix, commands: [ctl('edit-config', cluster)] };
  });
  const local = all.flatMap(({ name, refusedLocal: reason }) => {
    if (reason === undefined) return [];
    return {
      ...symptom([name], "the member's file", reason),
      fix: `Correct the setting in the file of ${name}, and reload it.`,
      commands: [ctl('reload', cluster, name)],
      ...bySetup(snapshot, `Correct the setting if the cluster file has it. Setup then rewrites the file of ${name}.`),
    };
  });
  return [...shared, ...local];
}

function pendingRestart({ cluster, members }: Snapshot): Symptoms {
  const pending = members.flatMap(({ name, status }) =>
    status?.pendingRestart ? { name, changes: changesIn(status.pendingRestart) } : [],
  );
  if (pending.length === 0) return [];
  return [
    {
      summary: `changed settings need a restart of ${pending.map(({ name }) => name).join(', ')}`,
      evidence: pending.map(
        ({ name, changes }) => `${name}: ${changes.join(', ') || 'it does not name the parameters'}`,
      ),
      commands: [ctl('restart', cluster, ...(members.length > 1 ? ['--rolling'] : []), '--pending')],
    },
  ];
}

function changesIn(reasons: JsonRecord): readonly string[] {
  return Object.keys(reasons).map((name) => {
    const { old_value: before, new_value: after } = recordField(reasons, name);
    return `${name}: ${JSON.stringify(before)} -> ${JSON.stringify(after)}`;
  });
}

/** Compares each clock with the median. This machine counts too, which decides between two members. */
function clockSkew({ members }: Snapshot): readonly Assessment[] {
  const clocks = members.flatMap(({ name, clock }) => (clock === undefined ? [] : [{ name, ...clock }]));
  const all = [...clocks, ...(clocks.length % 2 === 0 ? [{ minMs: 0, maxMs: 0 }] : [])];
  const median = all.toSorted((a, b) => a.minMs + a.maxMs - b.minMs - b.maxMs)[Math.floor(all.length / 2)];
  const apart = (a: { minMs: number; maxMs: number }, b = a): number => Math.max(a.minMs - b.maxMs, b.minMs - a.maxMs);
  if (clocks.every((one) => clocks.every((other) => apart(one, other) <= SKEW_MS_MAX))) return [];
  const furthest = Math.max(...clocks.map((clock) => apart(clock, median)));
  return clocks
    .filter((clock) => apart(clock, median) >= Math.min(furthest, SKEW_MS_MAX))
    .map(({ name, minMs, maxMs }) => {
      const offsetMs = (minMs + maxMs - (median?.minMs ?? 0) - (median?.maxMs ?? 0)) / 2;
      const summary = `the clock of ${name} is ${durationText(Math.abs(offsetMs))} ${offsetMs > 0 ? 'ahead of' : 'behind'} the others`;
      const evidence = clocks.map(
        (each) => `${each.name}: ${((each.minMs + each.maxMs) / 2000).toFixed(1)} s from this machine's clock`,
      );
      return { member: name, symptoms: [{ summary, evidence, commands: ['timedatectl set-ntp true'] }] };
    });
}

type Version = readonly [name: string, version: string | null | undefined];

function serverOf({ name, status }: MemberSnapshot): Version {
  return [name, status?.serverVersion ? `PostgreSQL ${serverVersion(status.serverVersion)}` : undefined];
}

function librariesOf({ name, facts }: MemberSnapshot): Version {
  const found = facts?.collations;
  return [name, found && `C library ${found.libc ?? 'unused'}, ICU collator ${found.icu ?? 'unused'}`];
}

function agentOf({ status, explanation, inspection, isOlder }: MemberSnapshot): string | undefined {
  if (inspection !== undefined) return `Kornak ${inspection.agent_version}`;
  if (!isOlder) return undefined;
  return explanation === undefined ? `Patroni ${status?.agentVersion ?? ''}`.trim() : 'an older Kornak';
}

function mismatch(what: string, versions: readonly Version[], fix: Fix): readonly Symptom[] {
  const known = versions.filter(([, version]) => typeof version === 'string');
  if (new Set(known.map(([, version]) => version)).size < 2) return [];
  const evidence = known.map(([name, version]) => `${name} runs ${version}`);
  return [{ summary: `the members run different versions of ${what}`, evidence, ...fix }];
}
