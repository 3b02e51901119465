// Measures etcd, the members, the proxies and the backups in parallel, within a fixed time.
import { callAgent } from '../../../client/call-agent.ts';
import type { EtcdSettings } from '../../../client/client.ts';
import { callFeature, type FeatureCall, isUnsupported } from '../../../client/feature-client.ts';
import { type Access, findMembers, type FoundMembers } from '../../../client/members/find.ts';
import { type MemberProbe, probeMember } from '../../../client/members/probe.ts';
import { databasesText } from '../../../client/operations/survival.ts';
import { reasonOf } from '../../../core/basics/thrown.ts';
import { keysFor } from '../../../core/layout/keys.ts';
import type { Member } from '../../../core/model/cluster.ts';
import { HOST_ERRORS } from '../../../errors/features/host.ts';
import { KornakError } from '../../../errors/kornak-error.ts';
import { BACKUP_API } from '../../backup/api.ts';
import { EtcdProbe } from '../../health/etcd/etcd-probe.ts';
import { type ServedCertificate, servedCertificates } from '../../health/facts/served-certificate.ts';
import { sharedSettings } from '../../health/shared-settings.ts';
import { type MemberSnapshot, RUNS_PATRONI, PARTLY_READ, type Skipped, type Snapshot } from '../../health/snapshot.ts';
import { requestStatus } from '../../probe/request.ts';
import { ROUTING_API } from '../../routing/api.ts';
import { MONITOR_API } from '../api.ts';
import { explanationFrom } from './documents.ts';
import { hasSetupEtcd, servicePlaces } from '../../health/facts/other-services.ts';
import { storedEventsOf } from '../../../api/status/stored-event.ts';

export interface DoctorAccess extends Access {
  /** If undefined, etcd is judged only by whether the cluster can be read. A probe is closed after use. */
  readonly etcd?: EtcdSettings | EtcdProbe | undefined;
}

const TIMEOUT_MS = 10_000;
const TIMEOUT_MS_MAX = 600_000;
/** Shares of the timeout. `total` leaves time to start and to print. A dead host is given up after `handshake`. */
const SHARES = { total: 0.75, etcd: 0.4, members: 0.25, document: 0.4, handshake: 0.2 };
const CLOCK_MS = 1_000;

interface Run {
  readonly access: DoctorAccess;
  readonly timeoutMs: number;
  readonly leftMs: () => number;
  readonly skipped: Skipped[];
}

/** Throws Refusal only if etcd has no such cluster. */
export async function gatherSnapshot(
  cluster: string,
  access: DoctorAccess,
  apiUrls: readonly string[] = [],
  wantedMs = TIMEOUT_MS,
): Promise<{ readonly snapshot: Snapshot; readonly found: FoundMembers }> {
  const timeoutMs = Math.min(wantedMs, TIMEOUT_MS_MAX);
  const endMs = performance.now() + SHARES.total * timeoutMs;
  const run: Run = {
    access: { ...access, callApi: (call) => access.callApi({ ...call, handshakeMs: SHARES.handshake * timeoutMs }) },
    timeoutMs,
    leftMs: () => Math.max(1, Math.round(endMs - performance.now())),
    skipped: [],
  };
  const fromEtcd = examineEtcd(cluster, run);
  const found = await findMembers(cluster, access, apiUrls, SHARES.members * timeoutMs);
  const examined = found.members.map((member) => examineMember(member, run));
  const [{ etcd, served }, members, routing, backup, certificates, hasEtcd, clientProbe] = await Promise.all([
    fromEtcd,
    Promise.all(examined.map(({ snapshot }) => snapshot)),
    featureStatus(ROUTING_API.status, found, run),
    featureStatus(BACKUP_API.status, found, run),
    Promise.all(examined.map((each) => each.certificates)).then((lists) => lists.flat()),
    hasSetupEtcd(servicePlaces(process.env, undefined)),
    readClientProbe(found, run),
  ]);
  if (found.etcdError !== undefined && etcd?.has_quorum === true)
    run.skipped.push({ subject: "the cluster's keys in etcd", reason: found.etcdError });
  const view = found.reading?.view;
  const thresholdsOf = (member?: string) => members.find(({ name }) => name === member)?.inspection?.thresholds;
  const snapshot: Snapshot = {
    cluster,
    nowMs: Date.now(),
    // The leader evaluates the alerts about etcd and backups.
    limits: { ...sharedSettings(view), ...thresholdsOf(found.leader) },
    members,
    view,
    etcdError: found.etcdError,
    lastLeader: found.leader,
    mayLackMembers: !found.isComplete,
    ...recordsOf(found),
    etcd,
    certificates: [...served, ...certificates],
    routing,
    clientProbe,
    backup: backup?.configured === false ? 'off' : backup,
    ...clusterWide(members, hasEtcd),
    skipped: run.skipped.toSorted((a, b) => a.subject.localeCompare(b.subject)),
  };
  return { snapshot, found };
}

function recordsOf({ reading }: FoundMembers): Pick<Snapshot, 'operations' | 'events'> {
  return { operations: reading?.operations?.(), events: reading && storedEventsOf([reading.events()]) };
}

/** Asks the leader for the status of the client probe. Undefined if etcd shows no leader, because the probe's conditions need one. */
async function readClientProbe({ members, reading }: FoundMembers, run: Run): Promise<Snapshot['clientProbe']> {
  const leader = members.find(({ name }) => name === reading?.view.leader?.name);
  try {
    return leader && (await requestStatus(run.access, leader, run.leftMs()));
  } catch (error) {
    run.skipped.push({ subject: 'the client probe', reason: reasonOf(error) });
    return undefined;
  }
}

/** What the members' inspections say about the whole cluster. `hasEtcd` means that this machine runs setup's etcd. */
function clusterWide(members: readonly MemberSnapshot[], hasEtcd: boolean) {
  const inspections = members.flatMap(({ inspection }) => inspection ?? []);
  return {
    roster: inspections.find(({ roster }) => roster !== undefined)?.roster,
    apiUrls: Object.fromEntries(inspections.flatMap(({ api_urls: urls = {} }) => Object.entries(urls))),
    recentMembers: inspections.flatMap((each) => each.recent_members ?? []),
    failingChannels: inspections.flatMap((each) => each.failing_channels ?? []),
    unmanagedPrimaries: inspections.flatMap((each) => each.unmanaged_primaries ?? []),
    isFromSetup:
      inspections.length === 0 ? hasEtcd : inspections.some((each) => each.is_from_setup ?? each.has_setup_etcd),
    hasSetupEtcd: hasEtcd || inspections.some((each) => each.has_setup_etcd),
  } satisfies Partial<Snapshot>;
}

async function examineEtcd(
  cluster: string,
  { access: { etcd }, timeoutMs }: Run,
): Promise<Pick<Snapshot, 'etcd'> & { served: readonly ServedCertificate[] }> {
  if (etcd === undefined) return { etcd: undefined, served: [] };
  const probe =
    etcd instanceof EtcdProbe ? etcd : new EtcdProbe({ ...etcd, key: keysFor(etcd.namespace, cluster).leader });
  const [health, served] = await Promise.all([
    probe.health(SHARES.etcd * timeoutMs).finally(() => probe.close()),
    probe.certificates(SHARES.handshake * timeoutMs),
  ]);
  return { etcd: health, served };
}

/** A member that leaves its probe unanswered is not asked for its certificate, which would only take as long again. */
function examineMember(member: Member, run: Run) {
  const budgetMs = (): number => Math.min(SHARES.document * run.timeoutMs, run.leftMs());
  const probe = probeMember(member, run.access, { budgetMs: budgetMs() });
  const certificates = probe.then(({ isLate }) =>
    isLate === true ? [] : servedCertificates([[member.name, member.data.apiUrl ?? '']], budgetMs()),
  );
  return { snapshot: memberSnapshot(member, probe, budgetMs(), run), certificates };
}

async function memberSnapshot(
  member: Member,
  probe: Promise<MemberProbe>,
  budgetMs: number,
  run: Run,
): Promise<MemberSnapshot> {
  const [answer, explained, inspected] = await Promise.all([
    probe,
    callAgent(run.access, member, 'GET /kornak/explain', { budgetMs }),
    inspect(member, run),
  ]);
  if (answer.status !== undefined && inspected.why !== undefined)
    run.skipped.push({
      subject: `disks, slots, archiving, clock and security of ${member.name}`,
      reason: inspected.why,
    });
  run.skipped.push(...unreadDatabases(inspected.inspection), ...unreadSchemas(inspected.inspection));
  const explanation = explanationFrom(explained.body);
  return {
    key: member.data,
    ...answer,
    explanation,
    etcdError: explanation && (explained.body?.store ?? null),
    facts: inspected.inspection?.facts,
    virtualIp: inspected.inspection?.virtual_ip,
    inspection: inspected.inspection,
    isOlder: inspected.isOlder === true,
    clock: inspected.clock,
  };
}

function unreadDatabases(inspection: MemberSnapshot['inspection']): readonly Skipped[] {
  if (inspection?.unsafe_lookups?.is_complete !== false) return [];
  const names = inspection.unlogged_tables?.unchecked;
  const where = names === undefined ? 'some databases' : databasesText(names);
  return [{ subject: `unlogged tables and password lookups in ${where}`, reason: PARTLY_READ }];
}

function unreadSchemas(inspection: MemberSnapshot['inspection']): readonly Skipped[] {
  const names = inspection?.facts.schema?.unchecked ?? [];
  return names.length === 0
    ? []
    : [{ subject: `sequences and indexes in ${databasesText(names)}`, reason: PARTLY_READ }];
}

/** The clock is read afterwards, because the first request may have to wait for the feature host to start. */
async function inspect(
  member: Member,
  run: Run,
): Promise<Partial<Pick<MemberSnapshot, 'inspection' | 'clock' | 'isOlder'>> & { why?: string }> {
  const ask = <Body>(call: FeatureCall<Body>, budgetMs: number) =>
    callFeature(run.access, member, { ...call, budgetMs });
  try {
    const inspection = await ask(MONITOR_API.inspection, run.leftMs());
    const sentMs = Date.now();
    const reading = await ask(MONITOR_API.clock, Math.min(CLOCK_MS, run.leftMs())).catch(() => undefined);
    return { inspection, clock: reading && { minMs: reading.clock_ms - Date.now(), maxMs: reading.clock_ms - sentMs } };
  } catch (error) {
    if (isUnsupported(error)) return { why: RUNS_PATRONI, isOlder: true };
    // A member that was stopped during the upgrades can return with any release.
    const isOlder = error instanceof KornakError && error.problem.code === HOST_ERRORS.invalidResponse.code;
    return { why: reasonOf(error), isOlder };
  }
}

/** Prefers the leader's answer, because only the primary knows the state of archiving. */
async function featureStatus<Status>(
  call: FeatureCall<Status>,
  { members, leader }: FoundMembers,
  run: Run,
): Promise<Status | undefined> {
  const asked = members.toSorted((a, b) => Number(b.name === leader) - Number(a.name === leader)).slice(0, 3);
  const answers = asked.map((member) =>
    callFeature(run.access, member, { ...call, budgetMs: run.leftMs() }).then(
      (status) => ({ status }),
      (error: unknown) => ({ error }),
    ),
  );
  const errors: unknown[] = [];
  for (const pending of answers) {
    const answer = await pending;
    if ('status' in answer) return answer.status;
    if (!isUnsupported(answer.error)) errors.push(answer.error);
  }
  if (errors.length > 0)
    run.skipped.push({ subject: call.feature === 'routing' ? 'proxies' : 'backups', reason: reasonOf(errors[0]) });
  return undefined;
}
