// Members run the same versions and settings, agree on the time, and are the only ones to start their PostgreSQL.
import { serverVersion } from '../../../../core/model/server-version.ts';
import { durationText } from '../../../../core/model/units.ts';
import { shellCommand } from '../../../../system/shell-quote.ts';
import type { MemberEvidence } from '../evidence.ts';
import type { Finding } from '../report.ts';
import { agentUnit, type Check, ctl, restartEtcd } from './check.ts';

const SKEW_MS_MAX = 1_000;

const pendingRestart: Check = ({ cluster, members }) => {
  const pending = members.filter(({ status }) => status?.pendingRestart !== undefined);
  if (pending.length === 0) return [];
  return [
    {
      id: 'pending-restart',
      severity: 'warning',
      member: null,
      summary: `changed settings need a restart of ${pending.map(({ name }) => name).join(', ')}`,
      evidence: pending.map(
        ({ name, status }) => `${name}: ${status?.pendingRestart?.join(', ') || 'it does not name the parameters'}`,
      ),
      fix: 'Restart these members at a quiet time. A rolling restart switches over before it restarts the leader.',
      commands: [ctl('restart', cluster, ...(members.length > 1 ? ['--rolling'] : []), '--pending')],
    },
  ];
};

const rejectedSettings: Check = ({ cluster, members }) =>
  members.flatMap(({ name, key }) => {
    const { refused, refusedLocal } = key.kornak?.settings ?? {};
    const reason = refused ?? refusedLocal;
    if (reason === undefined) return [];
    return {
      id: 'settings-rejected',
      severity: 'warning',
      member: name,
      summary: `${name} has rejected ${refused === undefined ? 'its own file' : 'the cluster configuration'} and keeps its earlier settings`,
      evidence: [reason],
      fix:
        refused === undefined
          ? `Correct the setting in the file of ${name}, and reload it.`
          : 'Correct or remove the setting.',
      commands: [refused === undefined ? ctl('reload', cluster, name) : ctl('edit-config', cluster)],
    };
  });

/** Compares each clock with the median. This machine counts too, which decides between two members. */
const clockSkew: Check = ({ members }) => {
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
      return {
        id: 'clock-skew',
        severity: 'warning',
        member: name,
        summary: `the clock of ${name} is ${durationText(Math.abs(offsetMs))} ${offsetMs > 0 ? 'ahead of' : 'behind'} the others`,
        evidence: clocks.map(
          (each) => `${each.name}: ${((each.minMs + each.maxMs) / 2000).toFixed(1)} s from this machine's clock`,
        ),
        fix: `Turn on time synchronization on ${name}. Failover does not depend on clocks, but logs, schedules and point-in-time restores do.`,
        commands: [shellCommand('timedatectl', 'set-ntp', 'true')],
      };
    });
};

function agentOf({ status, explanation, inspection, isOlder }: MemberEvidence): string | undefined {
  if (inspection !== undefined) return `Kornak ${inspection.agent_version}`;
  if (!isOlder) return undefined;
  return explanation === undefined ? `Patroni ${status?.agentVersion ?? ''}`.trim() : 'an older Kornak';
}

type Mismatch = Pick<Finding, 'severity' | 'fix' | 'commands'> & { readonly what: string };

function mismatch(
  versions: readonly (readonly [name: string, version: string | null | undefined])[],
  { what, ...rest }: Mismatch,
): readonly Finding[] {
  const known = versions.filter(([, version]) => typeof version === 'string');
  if (new Set(known.map(([, version]) => version)).size < 2) return [];
  const evidence = known.map(([name, version]) => `${name} runs ${version}`);
  return [
    {
      id: 'version-mismatch',
      member: null,
      summary: `the members run different versions of ${what}`,
      evidence,
      ...rest,
    },
  ];
}

const versions: Check = ({ cluster, members, etcd, etcdUnit }) => [
  ...mismatch(
    members.map(({ name, status }) => [
      name,
      status?.serverVersion ? `PostgreSQL ${serverVersion(status.serverVersion)}` : undefined,
    ]),
    {
      what: 'PostgreSQL',
      severity: 'warning',
      fix: 'Install the same minor version on every member, and restart them.',
      commands: [ctl('restart', cluster, '--rolling')],
    },
  ),
  ...mismatch(
    members.map((member) => [member.name, agentOf(member)]),
    {
      what: 'the agent',
      severity: 'warning',
      fix: 'Finish the upgrade: install the same version of Kornak on the other members. The command replaces a Kornak agent without stopping PostgreSQL.',
      commands: [shellCommand('systemctl', 'kill', '--kill-who=main', '--signal=USR2', agentUnit({ members }))],
    },
  ),
  ...mismatch(
    (etcd?.endpoints ?? []).map(({ url, version }) => [url, version && `etcd ${version}`]),
    {
      what: 'etcd',
      severity: 'notice',
      fix: 'Finish the upgrade of etcd, one member at a time.',
      commands: [restartEtcd({ etcdUnit })],
    },
  ),
];

const otherServices: Check = ({ members }) =>
  members.flatMap(({ name: member, inspection }) =>
    (inspection?.other_services ?? []).map(({ kind, name, file }) => ({
      id: 'competing-service',
      severity: 'critical',
      member,
      summary: `${kind === 'debian-cluster' ? `Debian's cluster ${name}` : name} would start the data directory of ${member} at the next boot`,
      evidence: [
        kind === 'debian-cluster'
          ? `${file} is not set to manual or disabled`
          : `${file} is enabled and uses the same data directory`,
      ],
      fix: `Turn it off on ${member}, or a former primary could come back as a second primary. Do not stop it now, because that may stop PostgreSQL.`,
      commands: [
        kind === 'debian-cluster'
          ? `echo disabled > ${shellCommand(file)}`
          : shellCommand('systemctl', 'disable', name),
      ],
    })),
  );

export const CONSISTENCY_CHECKS: readonly Check[] = [
  otherServices,
  rejectedSettings,
  pendingRestart,
  clockSkew,
  versions,
];
