// Reads and checks the two clusters of a switchover between clusters.
import { randomUUID } from 'node:crypto';
import { z } from 'zod';
import type { Received } from '../../api/agent-api.ts';
import type { SwitchReport } from '../../core/cluster-switch/report.ts';
import {
  leaderReport,
  newSwitch,
  type Pair,
  type Side,
  switchWarnings,
  whyNotSwitchable,
} from '../../core/cluster-switch/review.ts';
import { leaderMember } from '../../core/layout/decode-cluster.ts';
import { type ClusterSwitch, refusalDuringSwitch } from '../../core/model/cluster-switch.ts';
import type { JsonRecord } from '../../core/basics/json-record.ts';
import { comparePositions, lsn } from '../../core/model/lsn.ts';
import { durationText, sizeText } from '../../core/model/units.ts';
import { decodeDynamicConfig } from '../../core/settings/dynamic-config.ts';
import { CLUSTER_SWITCH_ERRORS } from '../../errors/cluster-switch.ts';
import { CTL_ERRORS } from '../../errors/ctl.ts';
import { BACKUP_ERRORS } from '../../errors/features/backup.ts';
import { Refusal } from '../../system/refusal.ts';
import { callAgent } from '../call-agent.ts';
import { failedRequest, failureDetail } from '../call-member.ts';
import type { Client, Observer } from '../client.ts';
import { endpointsOf, PROBLEM, type Shape } from '../endpoint.ts';
import { callFeature } from '../feature-client.ts';
import { readExisting } from '../read-cluster.ts';

export interface SwitchCluster extends Pick<Side, 'name' | 'label'> {
  readonly client: Pick<Client, 'dcs' | 'callApi'>;
}

export type SwitchClusters = Pair<SwitchCluster>;

export interface ClusterSwitchPlan extends Pair {
  readonly record: ClusterSwitch;
  readonly lagBytes: bigint;
  readonly lostSlots: readonly string[];
  /** The stanza that the target continues. */
  readonly sharedStanza: string | undefined;
  readonly warnings: readonly string[];
}

/** The part of the backup feature's status that the plan needs. */
const REPOSITORY_STATUS = z.object({
  configured: z.boolean(),
  problems: z.array(PROBLEM),
  listing: z.object({ repository: z.string(), stanza: z.string() }).nullable(),
  archive: z.object({ failing: z.boolean(), lag_segments: z.number() }).nullable(),
});
const BACKUP_STATUS = REPOSITORY_STATUS.extend({ second: REPOSITORY_STATUS.optional() });
type BackupStatus = Shape<typeof BACKUP_STATUS>;

export const POLL_MS = 100;
const REPORT_MS = { leader: 5_000, replica: 1_000 };
const LOGIN_MS = 8_000;
/** Writes would stop for as long as the target needs to catch up. */
const LAG_MS_MAX = 10_000;
const BACKLOG_SEGMENTS_MAX = 4;
const ARCHIVE_MS = 20_000;

async function readSide({ name, label, client }: SwitchCluster, needsLeader: boolean): Promise<Side> {
  const { view } = await readExisting(name, client);
  const reports = new Map<string, SwitchReport>();
  const requests = view.members.map(async (member) => {
    const isLeader = member.name === view.leader?.name;
    const budgetMs = REPORT_MS[isLeader ? 'leader' : 'replica'];
    const { reply, body = {} } = await callAgent(client, member, 'GET /kornak/cluster-switch', { budgetMs });
    const isDenied = reply.kind !== 'answered' || reply.status === 401 || reply.status === 403;
    if (needsLeader && isLeader && isDenied) throw failedRequest(`${member.name} of ${label}`, reply);
    const report = reportFrom(body);
    if (report !== undefined) reports.set(member.name, report);
  });
  await Promise.all(requests);
  return { name, label, view, reports };
}

/** Undefined unless PostgreSQL is running and knows where its WAL ends. */
function reportFrom(body: Received<'GET /kornak/cluster-switch'>): SwitchReport | undefined {
  const { revision, timeline, lsn: end, senders = [], logical_slots: logicalSlots = [] } = body;
  if (revision === undefined || timeline === undefined || end === undefined) return undefined;
  return {
    revision,
    term: body.term,
    isBusy: body.busy !== false,
    isPrimary: body.server !== 'standby',
    isStreaming: body.streaming === true,
    position: { timeline, lsn: lsn(end) },
    replayedLsn: lsn(body.replayed_lsn ?? end),
    senders,
    logicalSlots,
  };
}

/** Throws Refusal if an etcd does not answer, and with `needsLeaders` also if a leader's REST API cannot be used. */
export async function readPair(clusters: SwitchClusters, needsLeaders = false): Promise<Pair> {
  const [source, target] = await Promise.all([
    readSide(clusters.source, needsLeaders),
    readSide(clusters.target, needsLeaders),
  ]);
  return { source, target };
}

/** Returns whether the condition was met in time. */
export async function holdsWithin(
  limitMs: number,
  observer: Observer,
  isMet: () => Promise<boolean>,
): Promise<boolean> {
  const untilMs = observer.now().getTime() + limitMs;
  while (!(await isMet())) {
    if (observer.now().getTime() >= untilMs) return false;
    await observer.sleep(POLL_MS);
  }
  return true;
}

function lagOf({ source, target }: Pair): bigint {
  const lag = (leaderReport(source)?.position.lsn ?? 0n) - (leaderReport(target)?.replayedLsn ?? 0n);
  return lag > 0n ? lag : 0n;
}

/** Throws Refusal unless both clusters are ready, and the target soon replays what the source has written so far. */
export async function checkClusters(clusters: SwitchClusters, pair: Pair, observer: Observer): Promise<void> {
  const problem = whyNotSwitchable(pair);
  if (problem !== undefined) throw new Refusal(problem);
  const written = leaderReport(pair.source)?.position;
  const hasReplayed = async (): Promise<boolean> => {
    const report = leaderReport(await readSide(clusters.target, false));
    if (report === undefined || written === undefined) return false;
    return comparePositions({ ...report.position, lsn: report.replayedLsn }, written) >= 0;
  };
  if (await holdsWithin(LAG_MS_MAX, observer, hasReplayed)) return;
  const reason = `it is ${sizeText(lagOf(pair))} behind, and did not replay that within ${durationText(LAG_MS_MAX)}`;
  const remedy = 'let it catch up: end the queries that block its replay, and remove any recovery_min_apply_delay';
  throw new Refusal(CLUSTER_SWITCH_ERRORS.notReady({ target: pair.target.label, reason, remedy }));
}

/**
 * Has the source's leader log in to the target as a standby would. An agent connects only to hosts that etcd names, so this needs the
 * record. Throws Refusal if the first host fails, and returns warnings for the others.
 */
export async function checkReverseLogin(
  { source, target }: SwitchClusters,
  { view }: Side,
): Promise<readonly string[]> {
  const leader = leaderMember(view);
  if (leader === undefined) throw new Refusal(CTL_ERRORS.noLeaderToChange({ change: 'demotion' }));
  const { reply, body = [] } = await callAgent(source.client, leader, 'GET /kornak/source', { budgetMs: LOGIN_MS });
  const failures = body.map(({ host, port, state, reason = `its state is ${state}` }) =>
    state === 'standby' ? undefined : `${leader.name} cannot replicate from ${host} port ${port}: ${reason}`,
  );
  const reason =
    failures.length === 0 ? `${leader.name} could not test the login: ${failureDetail(reply)}` : failures[0];
  if (reason === undefined) return failures.filter((failure) => failure !== undefined);
  const remedy = `allow the members of ${source.label} in its firewall and pg_hba, or give another address with --host and --port`;
  throw new Refusal(CLUSTER_SWITCH_ERRORS.notReady({ target: target.label, reason, remedy }));
}

/** Undefined if the cluster takes no backups. A failed request is returned as its only problem. */
async function backupStatus({ name, client }: SwitchCluster): Promise<BackupStatus | undefined> {
  try {
    const { view, featureKeys } = await client.dcs.read(name);
    const leader = leaderMember(view);
    if (leader === undefined || (featureKeys?.('backup') ?? []).length === 0) return undefined;
    const status = await callFeature(client, leader, endpointsOf('backup').endpoint('GET', '/status', BACKUP_STATUS));
    return status.configured ? status : undefined;
  } catch (error) {
    if (!(error instanceof Refusal)) throw error;
    return { configured: true, problems: [error.problem], listing: null, archive: null };
  }
}

/** Waits for a primary cluster to archive, which takes a moment after a promotion. Returns its stanza, or a warning. */
export async function awaitArchiving(
  cluster: SwitchCluster,
  observer: Observer,
): Promise<{ readonly listing?: BackupStatus['listing']; readonly warnings: readonly string[] }> {
  let status = await backupStatus(cluster);
  if (status === undefined) return { warnings: [] };
  const isArchiving = (): boolean => status?.archive?.failing === false && status.listing !== null;
  observer.progress(`waiting for ${cluster.label} to archive its WAL`);
  await holdsWithin(ARCHIVE_MS, observer, async () => {
    status = (await backupStatus(cluster)) ?? status;
    return isArchiving() || status?.problems.some(({ code }) => code === BACKUP_ERRORS.archiveHeld.code) === true;
  });
  const { message = 'the cause is unknown', hint = 'run "kornakctl backup status"' } = status.problems[0] ?? {};
  return {
    listing: status.archive && status.listing,
    warnings: isArchiving() ? [] : [`${cluster.label} does not archive its WAL: ${message}; ${hint}`],
  };
}

/** The primary archives what is left after writes have stopped. */
function backlogWarnings(label: string, status: BackupStatus | undefined): readonly string[] {
  const archives = [status?.archive, status?.second?.archive];
  const failing = archives.some((it) => it?.failing);
  const count = Math.max(...archives.map((it) => it?.lag_segments ?? 0));
  if (!failing && count <= BACKLOG_SEGMENTS_MAX) return [];
  return [
    `${label} has ${count} WAL segments to archive, and writes stay stopped while it tries; if it fails, the archive may have a gap, so take a full backup afterwards`,
  ];
}

function archiveId(listing: BackupStatus['listing'] | undefined): string | undefined {
  return listing ? `${listing.repository} ${listing.stanza}` : undefined;
}

function secondArchiveId(status: BackupStatus | undefined): string | undefined {
  return archiveId(status?.second?.archive && status.second.listing);
}

/** Changes nothing. `address` has the operator's `host` and `port` of the target, if any. Throws Refusal. */
export async function planClusterSwitch(
  clusters: SwitchClusters,
  address: JsonRecord,
  observer: Observer,
): Promise<ClusterSwitchPlan> {
  const [detail] = decodeDynamicConfig({ standby_cluster: address }).warnings;
  if (detail !== undefined) throw new Refusal(CTL_ERRORS.invalidStandbyTarget({ detail }));
  const pair = await readPair(clusters, true);
  const action = 'start another switchover';
  const unfinished = refusalDuringSwitch(pair.source.view, action) ?? refusalDuringSwitch(pair.target.view, action);
  if (unfinished !== undefined) throw new Refusal(unfinished);
  await checkClusters(clusters, pair, observer);
  const [own, other] = await Promise.all([awaitArchiving(clusters.source, observer), backupStatus(clusters.target)]);
  const status = await backupStatus(clusters.source);
  const secondArchive = secondArchiveId(status);
  const record = newSwitch(pair, { id: randomUUID(), address, archive: archiveId(own.listing), secondArchive });
  const warnings = [...switchWarnings(pair, record), ...own.warnings];
  warnings.push(...backlogWarnings(pair.source.label, status));
  if (record.archive !== undefined && other === undefined)
    warnings.push(`${pair.target.label} has no backup repository, so backups and WAL archiving will stop`);
  return {
    ...pair,
    record,
    lagBytes: lagOf(pair),
    lostSlots: leaderReport(pair.source)?.logicalSlots ?? [],
    sharedStanza: record.archive === archiveId(other?.listing) ? own.listing?.stanza : undefined,
    warnings,
  };
}
