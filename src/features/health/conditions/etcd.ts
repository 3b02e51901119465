// etcd: quorum, latency, quota and compaction.
import { z } from 'zod';
import type { Shape } from '../../../client/endpoint.ts';
import { sizeText } from '../../../core/model/units.ts';
import { shellCommand } from '../../../system/shell-quote.ts';
import { type Conditions, lostMachine, type Symptom, type Symptoms, wholeCluster } from '../condition.ts';
import { type EndpointHealth, type EtcdHealth, quotaUsed } from '../etcd/etcd-health.ts';
import { lostEtcdAdvice } from '../../../core/explain/recovery-plan.ts';
import { bySetup, ctl, etcdUnit, logsCommand, slowFix, startUnit } from '../fixes.ts';
import { isServing, type Snapshot } from '../snapshot.ts';
import { hostOf, membersAt } from '../topology.ts';
import { hasExpiredEtcdCertificate } from './certificates.ts';

const BRIEF_MS = 15_000;
const SLOW_MS = 200;
const QUOTA_CRITICAL_PERCENT = 95;
/** A cluster under load adds about 2,000 revisions an hour. */
const NEVER_COMPACTED_REVISIONS = 10_000;
const HISTORY_REVISIONS_MAX = 1_000_000;
const SETUP_COMPACTS =
  'Compact it now. Then run "kornakctl setup apply cluster.yml", which restores automatic compaction.';
const COMPACT = 'compact and defragment etcd; "kornakctl doctor" prints the commands';

export const ETCD_CONDITIONS = {
  etcd_corrupt: {
    title: 'etcd corrupt',
    severity: 'critical',
    about: 'cluster',
    isNeverHeld: true,
    hint: 'stop the etcd member that the alarm names, disarm the alarm, and then replace that member',
    detect: wholeCluster(({ etcd }) => {
      if (etcd?.alarms.includes('CORRUPT') !== true) return etcd?.has_quorum === true ? [] : undefined;
      const summary = 'etcd has detected corrupt data and refuses requests';
      return [
        { summary, evidence: ['the CORRUPT alarm is raised'], commands: [etcdctl(etcd.endpoints, 'alarm', 'list')] },
      ];
    }),
  },
  etcd_unreachable: {
    title: 'etcd unreachable',
    severity: 'critical',
    about: 'cluster',
    ids: ['etcd-unavailable', 'member-without-etcd'],
    hint: 'restore the etcd quorum; no failover is possible without it',
    isNeverHeld: true,
    detect: wholeCluster(unreachable),
  },
  etcd_full: {
    title: 'etcd full',
    severity: 'critical',
    about: 'cluster',
    ids: ['etcd-quota'],
    hint: COMPACT,
    isNeverHeld: true,
    detect: wholeCluster(
      ({ etcd, limits }) => etcd && quota(etcd, Math.max(QUOTA_CRITICAL_PERCENT, limits.etcdQuotaPercent)),
    ),
  },
  etcd_quota: {
    title: 'etcd near its quota',
    severity: 'warning',
    about: 'cluster',
    hint: COMPACT,
    isNeverHeld: true,
    detect: wholeCluster(({ etcd, limits }) => etcd && quota(etcd, limits.etcdQuotaPercent)),
  },
  etcd_member_down: {
    title: 'etcd member down',
    severity: 'warning',
    about: 'cluster',
    hint: 'start that etcd member before another one fails',
    heldWith: 'proxy_offline',
    detect: wholeCluster((snapshot) =>
      snapshot.etcd?.has_quorum === true ? membersDown(snapshot.etcd, snapshot) : undefined,
    ),
  },
  etcd_slow: {
    title: 'etcd slow',
    ids: ['etcd-slow', 'member-without-etcd'],
    severity: 'warning',
    about: 'cluster',
    quiet: 'covered',
    coveredBy: ['etcd_unreachable'],
    hint: "check the network and the load of the etcd hosts. Give etcd a disk that PostgreSQL's writes do not saturate",
    detect: wholeCluster(
      (snapshot) =>
        unconfirmedOutage(snapshot) ?? [
          ...withoutEtcd(true, snapshot),
          ...(snapshot.etcd ? latency(snapshot.etcd) : []),
        ],
    ),
  },
  etcd_compaction: {
    title: 'etcd not compacted',
    severity: 'warning',
    about: 'cluster',
    quiet: 'covered',
    coveredBy: ['etcd_quota'],
    hint: 'compact it now, and start every etcd member with --auto-compaction-retention=1h',
    detect: wholeCluster(
      ({ etcd, hasSetupEtcd }) =>
        etcd && compaction(etcd)?.map((it) => (hasSetupEtcd === true ? { ...it, fix: SETUP_COMPACTS } : it)),
    ),
  },
} satisfies Conditions;

function etcdctl(endpoints: readonly EndpointHealth[], ...words: readonly string[]): string {
  return shellCommand('etcdctl', `--endpoints=${endpoints.map(({ url }) => url).join(',')}`, ...words);
}

function healthy({ endpoints }: EtcdHealth): readonly EndpointHealth[] {
  return endpoints.filter(({ state }) => state === 'healthy');
}

function stateLine({ url, state, error, is_late: isLate }: EndpointHealth): string {
  if (isLate === true) return `${url} ${error}`;
  return `${url}: ${state === 'no-quorum' ? 'running without a quorum' : state}${error === null ? '' : ` (${error})`}`;
}

/** Starts etcd only if an endpoint has failed, and not just timed out. */
function reviveCommands(endpoints: readonly EndpointHealth[], unit: string): readonly string[] {
  const areLate = endpoints.length > 0 && endpoints.every((each) => each.is_late);
  return [...(areLate ? [] : [startUnit(unit)]), etcdctl(endpoints, 'endpoint', 'health')];
}

function unreachable(snapshot: Snapshot): Symptoms {
  const { etcd, etcdError, members } = snapshot;
  if (etcdError !== undefined && etcd?.has_quorum !== true)
    return unconfirmedOutage(snapshot) ? undefined : [outage(snapshot)];
  if (members.every((member) => member.etcdError === undefined)) return undefined;
  return withoutEtcd(false, snapshot);
}

/** While the observer reaches etcd, a member that did so a moment ago may only have had one request time out. */
function withoutEtcd(isBrief: boolean, snapshot: Snapshot): readonly Symptom[] {
  const { members, cluster, view, nowMs } = snapshot;
  const file =
    snapshot.isFromSetup === true
      ? 'restore its settings with "kornakctl setup apply cluster.yml"'
      : 'correct the etcd3 section of its file';
  return members.flatMap(({ name, etcdError: error, status }) => {
    const isRecent = view !== undefined && Math.abs(nowMs - (status?.etcdSeenAtMs ?? 0)) < BRIEF_MS;
    if (typeof error !== 'string' || isRecent !== isBrief) return [];
    return {
      id: 'member-without-etcd',
      member: name,
      summary: `${name} cannot reach etcd`,
      causes: [`member_isolated/${name}`],
      evidence: [error],
      fix: `Repair the network from ${name} to etcd, or ${file}.`,
      commands: [`${logsCommand(cluster, name)} --source agent`],
    };
  });
}

/** Most endpoints have only timed out, and neither etcd itself nor all agents confirm an outage. */
function unconfirmedOutage({ cluster, etcd, members, etcdError, hasSetupEtcd }: Snapshot): Symptoms {
  const endpoints = etcd?.endpoints ?? [];
  const late = endpoints.filter((each) => each.is_late);
  const connected = members.filter((member) => member.etcdError === null);
  const isConfirmed = connected.length === 0 && members.some((member) => member.etcdError !== undefined);
  const isLate = 2 * late.length > endpoints.length && endpoints.every(({ state }) => state === 'unreachable');
  if (etcdError === undefined || isConfirmed || !isLate) return undefined;
  const evidence = [...endpoints.map(stateLine), ...connected.map(({ name }) => `${name} still reaches etcd`)];
  const slow = slowFix('the etcd hosts', cluster);
  // On a machine that has booted without etcd's quorum, neither its etcd nor its agent answers.
  const advice = hasSetupEtcd === true && members.length === 0 ? ` ${lostEtcdAdvice(true)}` : '';
  return [{ summary: `etcd ${late[0]?.error}`, evidence, ...slow, fix: `${slow.fix}${advice}` }];
}

function outage(snapshot: Snapshot): Symptom {
  const { etcd, etcdError = '', members } = snapshot;
  const endpoints = etcd?.endpoints ?? [];
  const evidence = endpoints.length === 0 ? [etcdError] : endpoints.map(stateLine);
  if (endpoints.some(({ state }) => state === 'denied'))
    return {
      summary: 'etcd refuses the credentials',
      evidence,
      fix: "Correct etcd3.username and etcd3.password, and give that user access to the cluster's keys.",
      commands: [etcdctl(endpoints, 'user', 'list')],
      ...bySetup(snapshot, "Correct the login in etcd.existing, and give that user access to the cluster's keys."),
    };
  if (hasExpiredEtcdCertificate(snapshot))
    return {
      summary: 'etcd cannot be used, so no failover is possible',
      causes: ['', ...members.map(({ name }) => name)].map((name) => `certificate_expired/${name}`),
      evidence,
      fix: 'Replace the expired certificates first. Then check again.',
      commands: [ctl('doctor', snapshot.cluster)],
    };
  const isRunning = endpoints.some(({ state }) => state === 'no-quorum');
  const primary = members.find((member) => isServing(member))?.name;
  return {
    summary: `etcd ${isRunning ? 'has lost its quorum' : 'is unreachable'}, so no failover is possible`,
    causes: ['etcd_corrupt/'],
    evidence: [
      ...evidence,
      ...members
        .filter((it) => it.etcdError === null)
        .map(({ name }) => `${name} has not reported a problem with etcd`),
      primary === undefined ? 'no primary has answered' : `${primary} is still the primary`,
    ],
    fix: `Start the etcd members that are down, or repair the network to them. Do not restart the primary or its agent meanwhile. ${lostEtcdAdvice(snapshot.hasSetupEtcd === true)}`,
    commands: reviveCommands(endpoints, etcdUnit(snapshot)),
  };
}

function memberCount(endpoints: readonly EndpointHealth[]): number {
  return new Set(endpoints.map(({ member_id: id, url }) => id ?? url)).size;
}

export const ETCD_QUORUM = z.object({
  size: z.number(),
  healthy: z.number(),
  /** The members with whose machine etcd would lose its quorum. */
  depends_on: z.array(z.string()),
});
export type EtcdQuorum = Shape<typeof ETCD_QUORUM>;

/** Undefined without a quorum, and if a proxy hides etcd's members. A machine that runs the whole cluster does not count. */
export function etcdQuorum(snapshot: Snapshot): EtcdQuorum | undefined {
  const { etcd, members } = snapshot;
  const size = etcd?.member_count ?? Infinity;
  if (etcd?.has_quorum !== true || memberCount(etcd.endpoints) < size) return undefined;
  const up = healthy(etcd);
  const vital = up
    .filter(({ url }) => 2 * memberCount(up.filter((other) => hostOf(other.url) !== hostOf(url))) <= size)
    .map(({ url }) => membersAt(url, snapshot))
    .filter((names) => members.some(({ name }) => !names.includes(name)));
  return { size, healthy: Math.min(size, memberCount(up)), depends_on: [...new Set(vital.flat())] };
}

function membersDown(etcd: EtcdHealth, snapshot: Snapshot): Symptoms {
  const up = memberCount(healthy(etcd));
  const size = etcd.member_count ?? 0;
  const risk = up < size && 2 * (up - 1) <= size ? '; one more failure loses the quorum' : '';
  const replace =
    snapshot.hasSetupEtcd === true
      ? 'If its machine is lost, reinstall it or replace it in the cluster file, and run "kornakctl setup apply cluster.yml".'
      : 'If the member was replaced, remove it from etcd and from etcd3.hosts.';
  return etcd.endpoints
    .filter(({ state }) => state !== 'healthy')
    .map((endpoint) => ({
      summary: `etcd at ${endpoint.url} ${endpoint.is_late ? endpoint.error : 'cannot be used'}${risk}`,
      machine: membersAt(endpoint.url, snapshot),
      causes: lostMachine(membersAt(endpoint.url, snapshot), snapshot),
      evidence: [stateLine(endpoint), `${healthy(etcd).length} of ${etcd.endpoints.length} etcd endpoints are healthy`],
      fix: `Start etcd on that host, or repair the network to it. ${replace}`,
      commands: reviveCommands([endpoint], etcdUnit(snapshot)),
      ...(endpoint.is_late && slowFix('the etcd hosts', snapshot.cluster)),
    }));
}

function latency(etcd: EtcdHealth): readonly Symptom[] {
  const slow = healthy(etcd).filter(({ latency_ms: ms }) => (ms ?? 0) > SLOW_MS);
  const summary = 'etcd is slow, which delays a failover and can make the leader lose its lease';
  const evidence = slow.map(
    (it) => `${it.url}: the fastest of up to three reads took ${it.latency_ms} ms (limit: ${SLOW_MS} ms)`,
  );
  return slow.length === 0 ? [] : [{ summary, evidence, commands: [etcdctl(slow, 'endpoint', 'health')] }];
}

/** Members may be at different revisions, and a revision that one has not reached cannot be compacted. */
function compactCommands(etcd: EtcdHealth): readonly string[] {
  const endpoints = healthy(etcd);
  if (endpoints.length === 0) return [];
  const revision = Math.min(...endpoints.map((each) => each.revision ?? 1));
  const isCompacted = endpoints.some((each) => (each.compact_revision ?? 0) >= revision);
  return [
    ...(isCompacted ? [] : [etcdctl(endpoints, 'compact', '--physical', String(revision))]),
    etcdctl(endpoints, 'defrag'),
  ];
}

function quota(etcd: EtcdHealth, percentMax: number): Symptoms {
  const used = quotaUsed(etcd);
  const percent = Math.floor(100 * (used ?? 0));
  const isFull = etcd.alarms.includes('NOSPACE');
  if (!isFull && !(percent >= percentMax)) return used === undefined ? undefined : [];
  const size = (bytes: number | null): string => (bytes === null ? 'unknown' : sizeText(bytes));
  return [
    {
      topic: 'etcd quota',
      summary: isFull
        ? 'etcd has exceeded its quota and refuses writes (alarm NOSPACE)'
        : `etcd uses ${percent}% of its quota`,
      evidence: [
        'no failover is possible while etcd is full',
        ...healthy(etcd).map(
          (it) => `${it.url}: its size is ${size(it.size_bytes)}, and its quota ${size(it.quota_bytes)}`,
        ),
      ],
      fix: 'Compact and defragment etcd. If it fills up again, check that it compacts automatically, and what else writes to it.',
      commands: [...compactCommands(etcd), ...(isFull ? [etcdctl(healthy(etcd), 'alarm', 'disarm')] : [])],
    },
  ];
}

function compaction(etcd: EtcdHealth): Symptoms {
  const known = healthy(etcd).find((each) => each.revision !== null && each.compact_revision !== null);
  const revision = known?.revision ?? 0;
  const compacted = known?.compact_revision ?? 0;
  if (revision - compacted < (compacted === 0 ? NEVER_COMPACTED_REVISIONS : HISTORY_REVISIONS_MAX)) return [];
  const last = compacted === 0 ? 'has never been compacted' : `was last compacted at ${compacted}`;
  const summary = 'etcd is not being compacted, and will grow until it is full';
  return [{ summary, evidence: [`it is at revision ${revision}, and ${last}`], commands: compactCommands(etcd) }];
}
