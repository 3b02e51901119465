// Turns what is known about the cluster into a plan, with its problems and warnings. Pure.
import type { ClusterView, Member } from '../../../core/model/cluster.ts';
import { OLDEST_MANAGED_MAJOR } from '../../../core/basics/major-versions.ts';
import { UPGRADE } from '../../../core/model/restore.ts';
import { isNeverLeader } from '../../../core/model/tags.ts';
import { durationText } from '../../../core/model/units.ts';
import { whyNotStoppable } from '../../../core/stop/obstacles.ts';
import { UPGRADE_ERRORS } from '../../../errors/features/upgrade.ts';
import type { Problem } from '../../../errors/problem.ts';
import { KEEPS_LOGICAL_SINCE, logicalSlots } from '../data/replication.ts';
import type { MemberPlan, MemberReport, UpgradePlan, UpgradeRequest } from '../protocol.ts';
import type { Facts } from './facts.ts';
import { unknownTarget, versionWarnings } from './version-changes.ts';
import { needsReindex } from '../../../core/model/fitness.ts';

export interface Situation {
  readonly view: ClusterView;
  readonly primary: string;
  readonly from: number;
  readonly request: UpgradeRequest;
}

export interface Findings extends Situation {
  readonly facts: Facts;
  readonly reports: ReadonlyMap<string, MemberReport>;
  /** Undefined if backups are not configured, and Infinity if there is no usable one. */
  readonly backupAgeMs: number | undefined;
  /** The kinds of the operations that are running. */
  readonly running: readonly string[];
  /** The shortest time that a PgBouncer lets a client wait. Undefined if none is registered. */
  readonly clientTimeoutMs: number | undefined;
  /** pg_upgrade on a copy of the schema, and linking the real number of files. */
  readonly rehearsedMs: number | undefined;
  /** Undefined if no index is rebuilt before the start. */
  readonly reindexMs: number | undefined;
}

/** A weekly backup that is a day late. */
const BACKUP_AGE_MAX_MS = 8 * 86_400_000;
/** Stopping the cluster and starting it again. */
const OVERHEAD_MS = 3_000;
/** The assumed speed at which a replica fetches the catalogs. */
const TRANSFER_BYTES_PER_MS = 40_000;
const NEEDS_SERVER = new Set(['backup', 'dump', 'dump restore', 'table restore', 'clone', 'reinitialize']);

function notReady(reason: string, remedy: string): Problem {
  return UPGRADE_ERRORS.notReady({ reason, remedy });
}

/** What makes it pointless to ask the members. */
export function firstObstacle({ view, primary, from, request }: Situation): Problem | undefined {
  const { to, keep } = request;
  if (to <= from)
    return UPGRADE_ERRORS.usage({ reason: `the cluster runs PostgreSQL ${from}, so --to must be higher` });
  if (request.reindex_first === true && request.reindex_later === true)
    return UPGRADE_ERRORS.usage({ reason: 'give only one of --reindex-first and --reindex-later' });
  if (from < OLDEST_MANAGED_MAJOR)
    return notReady(
      `PostgreSQL ${from} is older than ${OLDEST_MANAGED_MAJOR}`,
      'use "kornakctl dump" to move the data',
    );
  if (keep !== undefined && (keep === primary || !view.members.some(({ name }) => name === keep)))
    return UPGRADE_ERRORS.usage({ reason: `--keep must name a replica, and ${keep} is not one` });
  const unsorted = view.members.find(({ data }) => needsReindex(data))?.name;
  if (unsorted !== undefined)
    return notReady(
      `${unsorted} has another collation library than the indexes`,
      'first finish the upgrade of the hosts',
    );
  return unknownTarget(request) ?? clusterObstacle(view, primary);
}

/** kornakctl checks this too, because such a leader cannot be asked. */
export function clusterObstacle(view: ClusterView, primary: string): Problem | undefined {
  const requester = { member: primary, other: { kind: UPGRADE, members: [] } };
  return whyNotStoppable(view, requester, view.restore?.value?.run?.id);
}

export function planOf(findings: Findings): UpgradePlan {
  const { view, from, request, reports, rehearsedMs, reindexMs, clientTimeoutMs } = findings;
  const members = view.members.map((member) => memberPlan(member, findings));
  const waitMs = stopMs(findings.facts, rehearsedMs) + (reindexMs ?? 0);
  return {
    from,
    to: request.to,
    members,
    holds_clients: clientTimeoutMs !== undefined,
    expected_wait_ms: rehearsedMs === undefined ? null : waitMs,
    reindex_ms: reindexMs,
    warnings: [
      ...versionWarnings(view, from, request.to),
      ...warningsOf(findings, waitMs),
      ...memberWarnings(findings),
      ...[...reports.values()].flatMap(({ warnings }) => warnings),
    ],
    problems: [
      ...[...reports.values()].flatMap(({ problems }) => problems),
      ...memberProblems(findings, members),
      ...textProblems(findings),
      ...dataProblems(findings),
      ...backupProblems(findings),
    ],
  };
}

/** Without the rebuild of indexes. Without a rehearsal, it lacks the time of pg_upgrade too. */
export function stopMs(facts: Facts, rehearsedMs = 0): number {
  return rehearsedMs + transferMs(facts) + OVERHEAD_MS;
}

export function transferMs({ catalogBytes }: Facts): number {
  return Math.round(catalogBytes / TRANSFER_BYTES_PER_MS);
}

function memberPlan({ name, data }: Member, { primary, request, reports, facts }: Findings): MemberPlan {
  if (name === primary) return { name, action: 'upgrade' };
  if (reports.get(name)?.is_delayed === true) return { name, action: 'clone', reason: 'it replays with a delay' };
  // With the primary's control file, it would stream without an error, and fail to read its own pages.
  if (facts.template.has_checksums && reports.get(name)?.has_checksums === false)
    return { name, action: 'clone', reason: 'it has no data checksums' };
  if (data.replicationState !== 'streaming') return { name, action: 'clone', reason: 'it does not stream' };
  return { name, action: name === request.keep ? 'keep' : 'link' };
}

/** Commits would wait until a replica has been cloned. Only strict mode ignores the permission to go on alone. */
export function needsLinkedReplica({ config }: ClusterView): boolean {
  return config.value !== undefined && config.value.synchronousMode !== 'off' && config.value.synchronousModeStrict;
}

function memberProblems(
  { view, request: { keep, to }, reports, primary }: Findings,
  members: readonly MemberPlan[],
): readonly Problem[] {
  const problems: Problem[] = [];
  const expected = reports.get(primary)?.release;
  for (const [member, { release = expected }] of reports)
    if (expected !== undefined && release !== expected)
      problems.push(
        UPGRADE_ERRORS.programs({ member, version: to, reason: `it has ${release}, and ${primary} has ${expected}` }),
      );
  const why = whyNotKept(view, members, keep);
  if (why !== undefined)
    problems.push(notReady(`${keep} cannot be the way back, because ${why}`, 'keep another replica'));
  if (needsLinkedReplica(view) && !members.some(({ action }) => action === 'link'))
    problems.push(
      notReady(
        'no replica would be upgraded, so no commit could complete',
        'add a replica, or turn off synchronous_mode_strict',
      ),
    );
  return problems;
}

/** The locales and dictionary files in which a member's new version differs from the primary's. */
function textDifferences({ reports, primary }: Findings, { text }: MemberReport): readonly string[] {
  const { versions, hashes } = reports.get(primary)?.text ?? {};
  const expected = { ...versions, ...hashes };
  return Object.entries({ ...text?.versions, ...text?.hashes })
    .filter(([name, value]) => name in expected && expected[name] !== value)
    .map(([name]) => name);
}

/** The C library belongs to the host, so the upgrade does not make a difference in it worse. */
function isOfHost(name: string): boolean {
  return name.startsWith('libc ');
}

function textProblems(findings: Findings): readonly Problem[] {
  return [...findings.reports].flatMap(([member, report]) => {
    const names = textDifferences(findings, report).filter((name) => !isOfHost(name));
    const reason = `indexes would give wrong answers on ${member}, where the new version differs from that on ${findings.primary} in ${names.join(', ')}`;
    return names.length === 0
      ? []
      : [notReady(reason, 'install the same ICU version and dictionary files on every member')];
  });
}

function memberWarnings(findings: Findings): readonly string[] {
  return [...findings.reports]
    .filter(([, report]) => textDifferences(findings, report).some(isOfHost))
    .map(
      ([member]) =>
        `${member} has another C library than ${findings.primary}, so indexes on text may give wrong answers there.`,
    );
}

function whyNotKept(view: ClusterView, members: readonly MemberPlan[], keep: string | undefined): string | undefined {
  if (isNeverLeader(view.members.find(({ name }) => name === keep)?.data.tags)) return 'it may not become the leader';
  return members.find(({ name }) => name === keep)?.reason;
}

function dataProblems({ facts, from, request, running }: Findings): readonly Problem[] {
  const problems = [
    ...logicalSlots(facts)
      .filter(({ active }) => !active)
      .map(({ slot_name: slot }) => UPGRADE_ERRORS.slot({ slot, reason: 'it is not connected' })),
    ...running
      .filter((kind) => NEEDS_SERVER.has(kind))
      .map((kind) => notReady(`a ${kind} is running`, 'wait for it, or cancel it; see "kornakctl operations"')),
  ];
  if (from < KEEPS_LOGICAL_SINCE && facts.subscriptions.length > 0 && request.disable_subscriptions !== true)
    problems.push(UPGRADE_ERRORS.subscriptions({ version: from, names: subscriptionNames(facts) }));
  if (facts.earlyTables.length > 0)
    problems.push(
      notReady(
        `pg_upgrade would empty tables that were created in single-user mode: ${facts.earlyTables.join(', ')}`,
        'dump these tables, drop them, and restore them',
      ),
    );
  if (typeof facts.installUserFix === 'string')
    problems.push(
      notReady(
        'pg_upgrade cannot log in as the role that created the cluster',
        `run: ${facts.installUserFix}; it needs no password`,
      ),
    );
  if (facts.hasOpenLargeObjects)
    problems.push(
      notReady(
        'with lo_compat_privileges, other users could read the key that protects the transfer to the replicas',
        'turn it off, or set it only for the databases of your applications',
      ),
    );
  return problems;
}

function backupProblems({ facts, backupAgeMs = 0 }: Findings): readonly Problem[] {
  const problems: Problem[] = [];
  if (backupAgeMs > BACKUP_AGE_MAX_MS)
    problems.push(UPGRADE_ERRORS.backup({ reason: 'there is no usable backup from the last 8 days' }));
  if (facts.isArchiving && facts.isArchiverFailing)
    problems.push(UPGRADE_ERRORS.backup({ reason: 'WAL archiving is failing' }));
  return problems;
}

function subscriptionNames({ subscriptions }: Facts): string {
  return subscriptions.map(({ name, database }) => `${name} in database ${database}`).join(', ');
}

function warningsOf(
  { facts, from, view, backupAgeMs, clientTimeoutMs = Infinity }: Findings,
  waitMs: number,
): readonly string[] {
  const outsiders = facts.standbys.filter((standby) => !view.members.some(({ name }) => name === standby));
  return [
    waitMs > clientTimeoutMs &&
      `PgBouncer lets clients wait for ${durationText(clientTimeoutMs)}, so they would get errors. Raise its query_wait_timeout first.`,
    backupAgeMs === undefined && 'Kornak takes no backups of this cluster. Make sure that you have a recent one.',
    backupAgeMs === undefined &&
      facts.isArchiving &&
      'Timelines start again at 1. Your archive_command and restore_command must keep the WAL of each major version apart, which no check can prove. ' +
        'If the archive has a history file, the next failover otherwise overwrites it, or archiving fails on it until pg_wal is full.',
    outsiders.length > 0 &&
      `These standbys are not members, and must be cloned again afterwards: ${outsiders.join(', ')}. For a standby cluster, run this command there.`,
    from < KEEPS_LOGICAL_SINCE &&
      facts.subscriptions.length > 0 &&
      `These subscriptions stay disabled: ${subscriptionNames(facts)}.`,
  ].filter((text) => text !== false);
}

/** The value that max_active_replication_origins needs, if its default of 10 may not be enough. */
export function originLimit({ maxSlots, activeOrigins }: Facts, from: number, to: number): number | undefined {
  return from < 18 && to >= 18 && activeOrigins > 0 && maxSlots > 10 ? maxSlots : undefined;
}

export function refusalOf(problems: readonly Problem[]): Problem {
  const lines = problems.map(
    ({ code, message, hint }) => `\n- ${code}: ${message.replaceAll('\n', '\n    ')}\n  fix: ${hint}`,
  );
  return UPGRADE_ERRORS.refused({ problems: lines.join('') });
}
