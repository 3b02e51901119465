// etcd: quorum, latency, quota and compaction.
import { sizeText } from '../../../../core/model/units.ts';
import { shellCommand } from '../../../../system/shell-quote.ts';
import type { EndpointHealth, EtcdHealth } from '../../etcd/etcd-health.ts';
import { type Evidence, memberIn } from '../evidence.ts';
import type { Finding } from '../report.ts';
import { type Advice, type Check, logsCommand, slowFix, startUnit } from './check.ts';

const SLOW_MS = 200;
const QUOTA_CRITICAL_PERCENT = 95;
/** A cluster under load adds about 2,000 revisions an hour. */
const NEVER_COMPACTED_REVISIONS = 10_000;
const HISTORY_REVISIONS_MAX = 1_000_000;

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

/** Most endpoints have only timed out, and neither etcd itself nor all agents confirm an outage. */
function unconfirmedOutage({ cluster, etcd, members }: Evidence): Finding | undefined {
  const endpoints = etcd?.endpoints ?? [];
  const late = endpoints.filter((each) => each.is_late);
  const witnesses = members.filter(({ explanation }) => explanation !== undefined);
  const connected = witnesses.filter(({ explanation }) => explanation?.etcdError === undefined);
  const isConfirmed = witnesses.length > 0 && connected.length === 0;
  if (isConfirmed || 2 * late.length <= endpoints.length || endpoints.some(({ state }) => state !== 'unreachable'))
    return undefined;
  return {
    id: 'etcd-slow',
    severity: 'warning',
    member: null,
    summary: `etcd ${late[0]?.error}`,
    evidence: [...endpoints.map(stateLine), ...connected.map(({ name }) => `${name} still reaches etcd`)],
    ...slowFix('the etcd hosts', cluster),
  };
}

function outage({ etcd, etcdError, members, etcdUnit }: Evidence): Finding {
  const endpoints = etcd?.endpoints ?? [];
  const evidence = endpoints.length === 0 ? [etcdError ?? 'no answer'] : endpoints.map(stateLine);
  const connected = members.filter(
    ({ explanation }) => explanation !== undefined && explanation.etcdError === undefined,
  );
  const finding = { id: 'etcd-unavailable', severity: 'critical', member: null } as const;
  if (endpoints.some(({ state }) => state === 'denied'))
    return {
      ...finding,
      summary: 'etcd refuses the credentials',
      evidence,
      fix: "Correct etcd3.username and etcd3.password, and give that user access to the cluster's keys.",
      commands: [etcdctl(endpoints, 'user', 'list')],
    };
  const isRunning = endpoints.some(({ state }) => state === 'no-quorum');
  return {
    ...finding,
    summary: `etcd ${isRunning ? 'has lost its quorum' : 'is unreachable'}, so no failover is possible`,
    evidence: [...evidence, ...connected.map(({ name }) => `${name} has not reported a problem with etcd`)],
    fix: 'Start the etcd members that are down, or repair the network to them. Do not restart the primary or its agent meanwhile.',
    commands: reviveCommands(endpoints, etcdUnit),
  };
}

function membersDown(etcd: EtcdHealth, evidence: Evidence): Finding | undefined {
  const down = etcd.endpoints.filter(({ state }) => state !== 'healthy');
  if (down.length === 0) return undefined;
  const up = new Set(healthy(etcd).map(({ member_id: id, url }) => id ?? url)).size;
  const isLast = etcd.member_count !== null && up < etcd.member_count && up <= Math.floor(etcd.member_count / 2) + 1;
  const finding = { id: 'etcd-member-down', severity: 'warning', member: null, evidence: down.map(stateLine) } as const;
  const subject = `${down.length} of ${etcd.endpoints.length} etcd endpoints`;
  if (down.every((each) => each.is_late))
    return { ...finding, summary: `${subject} ${down[0]?.error}`, ...slowFix('the etcd hosts', evidence.cluster) };
  return {
    ...finding,
    summary: `${subject} cannot be used${isLast ? '; one more failure loses the quorum' : ''}`,
    fix: 'Start etcd on that host, or repair the network to it. If the member was replaced, remove it from etcd and from etcd3.hosts.',
    commands: reviveCommands(down, evidence.etcdUnit),
  };
}

function latency(etcd: EtcdHealth): Finding | undefined {
  const slow = healthy(etcd).filter(({ latency_ms: ms }) => (ms ?? 0) > SLOW_MS);
  if (slow.length === 0) return undefined;
  return {
    id: 'etcd-slow',
    severity: 'warning',
    member: null,
    summary: 'etcd is slow, which delays a failover and can make the leader lose its lease',
    evidence: slow.map(
      ({ url, latency_ms: ms }) => `${url}: the fastest of up to three reads took ${ms} ms (limit: ${SLOW_MS} ms)`,
    ),
    fix: "Check the network and the load of the etcd hosts. Give etcd a disk that PostgreSQL's writes do not saturate.",
    commands: [etcdctl(slow, 'endpoint', 'health')],
  };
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

export function quotaAdvice(etcd: EtcdHealth, percent: number): Advice {
  const isFull = etcd.alarms.includes('NOSPACE');
  return {
    severity: isFull || percent >= QUOTA_CRITICAL_PERCENT ? 'critical' : 'warning',
    evidence: [
      ...(isFull ? ['the NOSPACE alarm is raised, so no failover is possible'] : []),
      ...healthy(etcd).flatMap(({ url, size_bytes: bytes, quota_bytes: limit }) =>
        bytes === null
          ? []
          : [
              `${url}: the database has ${sizeText(bytes)}, and the quota is ${limit === null ? 'unknown' : sizeText(limit)}`,
            ],
      ),
    ],
    fix: 'Compact and defragment etcd, and start it with --auto-compaction-retention=1h. If that frees too little, raise --quota-backend-bytes.',
    commands: [...compactCommands(etcd), ...(isFull ? [etcdctl(healthy(etcd), 'alarm', 'disarm')] : [])],
  };
}

function compaction(etcd: EtcdHealth): Finding | undefined {
  const known = healthy(etcd).find((each) => each.revision !== null && each.compact_revision !== null);
  const [revision, compacted] = [known?.revision ?? 0, known?.compact_revision ?? 0];
  if (revision - compacted < (compacted === 0 ? NEVER_COMPACTED_REVISIONS : HISTORY_REVISIONS_MAX)) return undefined;
  return {
    id: 'etcd-compaction',
    severity: 'warning',
    member: null,
    summary: 'etcd is not being compacted, and will grow until it is full',
    evidence: [
      `it is at revision ${revision}, and ${compacted === 0 ? 'has never been compacted' : `was last compacted at ${compacted}`}`,
    ],
    fix: 'Compact it now, and start every etcd member with --auto-compaction-retention=1h.',
    commands: compactCommands(etcd),
  };
}

function corruption(etcd: EtcdHealth): Finding | undefined {
  if (!etcd.alarms.includes('CORRUPT')) return undefined;
  return {
    id: 'etcd-corrupt',
    severity: 'critical',
    member: null,
    summary: 'etcd has detected corrupt data and refuses requests',
    evidence: ['the CORRUPT alarm is raised'],
    fix: 'Replace the etcd member that the alarm names, and then disarm the alarm.',
    commands: [etcdctl(etcd.endpoints, 'alarm', 'list')],
  };
}

const etcdItself: Check = (evidence) => {
  const { etcd } = evidence;
  const findings = etcd?.has_quorum === true ? [membersDown(etcd, evidence), latency(etcd), compaction(etcd)] : [];
  const isSilent = evidence.view === undefined && etcd?.has_quorum !== true;
  const silence = isSilent ? (unconfirmedOutage(evidence) ?? outage(evidence)) : undefined;
  return [etcd && corruption(etcd), silence, ...findings].filter((finding) => finding !== undefined);
};

export function withoutEtcdAdvice(name: string, evidence: Evidence): Advice {
  return {
    id: 'member-without-etcd',
    // One request may have timed out. A leader that stays cut off loses its lock.
    severity: 'warning',
    member: name,
    evidence: [memberIn(evidence, name)?.explanation?.etcdError ?? 'no reason was reported'],
    fix: `Repair the network from ${name} to etcd, or correct the etcd3 section of its file.`,
    commands: [`${logsCommand(evidence.cluster, name)} --source agent`],
  };
}

export const ETCD_CHECKS: readonly Check[] = [etcdItself];
