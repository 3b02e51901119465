// Reads the other features' routes, and converts their responses for the pages.
import { callFeature } from '../../../client/feature-client.ts';
import type { Member } from '../../../core/model/cluster.ts';
import { masked } from '../../../core/settings/mask.ts';
import { BACKUP_ERRORS } from '../../../errors/features/backup.ts';
import { ALERTS_API } from '../../alerts/api.ts';
import type { AlertsStatus, PendingStatus } from '../../alerts/status.ts';
import { BACKUP_API } from '../../backup/api.ts';
import { gapToText } from '../../repository/coverage.ts';
import type { BackupListing, BackupStatus, RunRecord } from '../../repository/status.ts';
import { runbookReference } from '../../health/catalog.ts';
import { type Group, groupsOf, keyOf } from '../../health/verdict.ts';
import { MONITOR_API } from '../../monitor/api.ts';
import { type DoctorReport, subjectOf } from '../../monitor/doctor/report.ts';
import { requestStatus } from '../../probe/request.ts';
import { ROUTING_API } from '../../routing/api.ts';
import { crowdedPercent, crowdingOf } from '../../routing/crowding.ts';
import type { ProxyStatus } from '../../routing/status.ts';
import type { Backups, Issue, Proxy, Reports, TimelineEntry } from '../protocol.ts';
import { sharedAddresses } from '../shared-addresses.ts';
import type { DashboardSource } from '../source.ts';
import { shownAvailability } from './availability.ts';
import { lastUntil, reasonsText } from '../../repository/marks.ts';
import { readResources } from './resources.ts';
import { alertEntries } from './timeline.ts';

/** Resolves to undefined if the feature is not configured. */
type Reader<Name extends keyof Reports> = (
  source: DashboardSource,
  member: Member,
  events: readonly TimelineEntry[],
  members: readonly Member[],
) => Promise<Reports[Name]['value']>;

const DOCTOR_MS = 25_000;
/** A drill's event is published after its record has been stored. */
const SAME_DRILL_MS = 60_000;
/** A new repository has these until the primary has prepared it and taken a backup. Doctor reports them if they last. */
const UNTIL_FIRST_BACKUP: ReadonlySet<string> = new Set([BACKUP_ERRORS.noStanza.code, BACKUP_ERRORS.noBackup.code]);
const PROXY_NAMES = { haproxy: 'HAProxy', pgbouncer: 'PgBouncer' } as const;

export const REPORT_READERS: { readonly [Name in keyof Reports]: Reader<Name> } = {
  async alerts(source, member) {
    return alertsOf(await callFeature(source, member, ALERTS_API.status));
  },
  async alertEvents(source, member) {
    return alertEntries(await callFeature(source, member, ALERTS_API.status));
  },
  resources: (source, _member, _events, members) => readResources(source, members),
  async findings(source, member) {
    return findingsOf(await callFeature(source, member, { ...MONITOR_API.doctor, budgetMs: DOCTOR_MS }));
  },
  async quorum(source, member) {
    const { etcd } = await callFeature(source, member, { ...MONITOR_API.sites, budgetMs: DOCTOR_MS });
    return etcd && { size: etcd.size, healthy: etcd.healthy, dependsOn: etcd.depends_on };
  },
  async sites(source, member) {
    if (member.data.site === undefined) return undefined;
    const { sites = [] } = await callFeature(source, member, { ...MONITOR_API.sites, budgetMs: DOCTOR_MS });
    if (sites.length === 0) return undefined;
    return sites.map((loss) => ({
      site: loss.site,
      members: loss.members,
      keepsMajority: loss.etcd_keeps_majority,
      acceptsWrites: loss.accepts_writes,
      mayLoseCommits: loss.may_lose_commits,
      outcome: loss.outcome,
    }));
  },
  async availability(source, member) {
    const status = await requestStatus(source, member);
    return status === 'off' ? undefined : shownAvailability(status);
  },
  async proxies(source, member) {
    const { proxies } = await callFeature(source, member, ROUTING_API.status);
    const hosts = [...new Set(proxies.map(({ router }) => router))].toSorted();
    const percentMin = crowdedPercent((await source.read()).view);
    const onHost = (host: string) => ({
      host,
      proxies: proxies.filter(({ router }) => router === host).map((proxy) => proxyOf(proxy, percentMin)),
    });
    return hosts.length === 0 ? undefined : hosts.map(onHost);
  },
  addresses: sharedAddresses,
  async backups(source, member, events) {
    const status = await callFeature(source, member, BACKUP_API.status);
    return status.configured ? backupsOf(status, events, Date.now()) : undefined;
  },
};

const NOTIFICATIONS_OFF: Issue = {
  level: 'info',
  title: 'Notifications are off',
  evidence: ['No alert channel is active, so nobody is notified of a problem.'],
  commands: [],
  runbook: runbookReference(undefined, 'no_alert_channel'),
};

function nested<Item>(groups: readonly Group<Item>[], issueOf: (item: Item) => Issue): readonly Issue[] {
  return groups.map(({ cause, consequences }) => ({ ...issueOf(cause), consequences: consequences.map(issueOf) }));
}

function alertsOf({ alerts, pending, channels }: AlertsStatus): readonly Issue[] {
  const firing = nested(
    groupsOf(alerts, ({ id }) => id),
    (it) => ({
      subject: keyOf(it),
      level: it.severity,
      title: it.member ? `${it.title} (${it.member})` : it.title,
      evidence: [masked(it.summary)],
      fix: it.hint,
      commands: [],
      runbook: it.runbook,
      since: Date.parse(it.started_at),
      isSilenced: it.is_silenced,
    }),
  );
  return [...firing, ...pending.flatMap(heldIssue), ...(channels.length === 0 ? [NOTIFICATIONS_OFF] : [])];
}

/** An alert that planned work holds back is shown, but does not count as a problem. */
function heldIssue({ alert, title = alert, member, summary, held_by: holder }: PendingStatus): readonly Issue[] {
  if (holder === undefined) return [];
  return [
    {
      level: 'info',
      title: member ? `${title} (${member})` : title,
      evidence: [masked(summary)],
      commands: [],
      subject: keyOf({ alert, member }),
      heldBy: holder.kind,
    },
  ];
}

export function findingsOf({ findings, notes, skipped }: DoctorReport): readonly Issue[] {
  // The alerts have their own note about channels. Support dates are left to doctor, because nothing on this page can change them.
  const shown = [
    ...findings,
    ...notes.filter(({ condition }) => condition !== 'no_alert_channel' && condition !== 'support_ended'),
  ];
  const found = nested(groupsOf(shown, subjectOf), (it) => ({
    subject: subjectOf(it),
    level: it.severity === 'notice' ? 'info' : it.severity,
    title: masked(it.summary),
    evidence: it.evidence.map(masked),
    fix: it.fix,
    commands: it.commands,
  }));
  const evidence = skipped.map(({ subject, reason }) => masked(`${subject}: ${reason}`));
  const incomplete: Issue = { level: 'info', title: 'Some checks could not run', evidence, commands: [] };
  return skipped.length === 0 ? found : [...found, incomplete];
}

function proxyOf(proxy: ProxyStatus, percentMin: number): Proxy {
  const { kind, state, writesTo, upstream } = proxy;
  const name = PROXY_NAMES[kind];
  if (state === 'offline') return { level: 'critical', text: `${name} is not reporting` };
  if (state === 'failing') return { level: 'critical', text: `${name} cannot be updated` };
  if (state !== 'ok') return { level: 'warning', text: `${name} holds clients` };
  if (writesTo === undefined && upstream === undefined) return { level: 'critical', text: `${name} has no primary` };
  const crowding = crowdingOf(proxy, percentMin);
  const route = writesTo === undefined ? {} : { target: writesTo };
  if (crowding?.isFull === true) return { level: 'critical', text: `${name} is full`, ...route };
  if (crowding !== undefined) return { level: 'warning', text: `${name} is nearly full`, ...route };
  return {
    level: 'ok',
    text: `${name} ${writesTo === undefined ? 'through HAProxy' : `writes to ${writesTo}`}`,
    ...route,
  };
}

export function backupsOf(status: BackupStatus, events: readonly TimelineEntry[], now: number): Backups {
  const eventsOf = (isSecond: boolean) => events.filter(({ repo }) => (repo === 'second') === isSecond);
  const second = status.second && repositoryOf({ ...status.second, problems: [] }, eventsOf(true), now);
  return { ...repositoryOf(status, eventsOf(false), now), second };
}

function repositoryOf(status: BackupStatus, events: readonly TimelineEntry[], now: number): Backups {
  const { listing, problems, last_drill: last, last_successful_drill: passed } = status;
  const drills = [passed?.finished_at === last?.finished_at ? null : passed, last].filter((drill) => drill !== null);
  return {
    repository: listing?.repository ?? status.location ?? '',
    ranges: (listing?.restorable ?? []).map(({ from, to }) => ({ from: Date.parse(from), to: Date.parse(to) })),
    gaps: listing === null ? [] : gapsOf(listing, now),
    ...keptOf(listing),
    backups: (listing?.backups ?? [])
      .filter((backup) => backup.end_only !== true)
      .map((backup) => ({
        from: Date.parse(backup.started_at),
        to: Date.parse(backup.finished_at),
        label: backup.label,
        type: backup.type,
        state: backup.state,
        databaseBytes: backup.database_bytes,
        storedBytes: backup.repository_bytes,
      })),
    drills: withEarlierDrills(drills.map(drillOf), events),
    isNew: status.is_new,
    problems: problems
      .filter(({ code }) => status.is_new !== true || !UNTIL_FIRST_BACKUP.has(code))
      .map(({ code, message, hint }) => ({ code, message: masked(message), hint })),
  };
}

function keptOf(listing: BackupListing | null): Pick<Backups, 'kept'> {
  const all = [
    ...(listing?.before_upgrade ?? []).map((it) => ({ ...it, state: it.is_damaged ? 'damaged' : 'ok' })),
    ...(listing?.backups ?? []).map((it) => ({ ...it, postgresql_version: undefined })),
  ];
  const kept = all.flatMap(({ kept: reasons, ...it }) =>
    reasons === undefined
      ? []
      : {
          label: it.label,
          finishedAt: Date.parse(it.finished_at),
          // A kept backup is restored on its own timeline.
          state: it.state === 'other_timeline' ? 'ok' : it.state,
          reasons: reasonsText(reasons),
          until: Date.parse(lastUntil(reasons) ?? '') || undefined,
          verifiedAt: Date.parse(it.verified_at ?? '') || undefined,
          storedBytes: it.repository_bytes,
          isEndOnly: it.end_only === true,
          version: it.postgresql_version,
        },
  );
  return kept.length === 0 ? {} : { kept };
}

/** The archive knows a gap by its WAL segments. In time, it lasts from the end of one range to the start of the next. */
function gapsOf({ restorable, gaps }: BackupListing, now: number): Backups['gaps'] {
  const isOpen = gaps.some(({ is_covered: isCovered }) => !isCovered);
  const spans = restorable.flatMap(({ to }, index) => {
    const next = restorable[index + 1];
    if (next === undefined) return isOpen ? [{ from: Date.parse(to), to: now }] : [];
    return [{ from: Date.parse(to), to: Date.parse(next.from) }];
  });
  return spans
    .map((span, index) => {
      const gap = spans.length === gaps.length ? gaps[index] : undefined;
      return { ...span, text: `The archive lacks ${gap === undefined ? 'WAL from this time' : gapToText(gap)}` };
    })
    .filter(({ from, to }) => from < to);
}

/** The status has only the last drill and the last one that passed. The others are known from their events. */
function withEarlierDrills(drills: Backups['drills'], events: readonly TimelineEntry[]): Backups['drills'] {
  const earlier = events
    .filter(({ kind }) => kind === 'backup.drill_passed' || kind === 'backup.drill_failed')
    .map(({ at, kind, text }) => ({ at, isPassed: kind === 'backup.drill_passed', text }))
    .filter(
      ({ at, isPassed }) => !drills.some((it) => it.isPassed === isPassed && Math.abs(it.at - at) < SAME_DRILL_MS),
    );
  return [...earlier, ...drills].toSorted((a, b) => a.at - b.at);
}

function drillOf({
  ok,
  finished_at: at,
  duration_ms: durationMs,
  label,
  member,
  problem,
}: RunRecord): Backups['drills'][number] {
  const text =
    problem === undefined
      ? `Restored and checked ${label ?? 'the latest backup'} on ${member}`
      : masked(problem.message);
  return { at: Date.parse(at), isPassed: ok, durationMs, text };
}
