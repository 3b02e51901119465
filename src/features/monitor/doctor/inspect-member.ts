// Answers an inspection request on the local member.
import { realpath } from 'node:fs/promises';
import { ownVersion } from '../../../client/own-version.ts';
import { takesOnlyCritical } from '../../../config/features/alerts.ts';
import { featureSettingsOf } from '../../../config/features/feature-settings.ts';
import type { LocalConfig } from '../../../config/local-config.ts';
import { skippedCheck } from '../../../config/sections/etcd.ts';
import { reliesOnDerivedLogin } from '../../../config/sections/restapi.ts';
import { hostPortText } from '../../../config/values/address.ts';
import { reasonOf } from '../../../core/basics/thrown.ts';
import { recordField } from '../../../core/layout/fields.ts';
import { deadlineIn, within } from '../../../system/deadline.ts';
import { isFirewallMissing } from '../../../system/firewall-probe.ts';
import { exists } from '../../../system/write-file.ts';
import { lastScheduledDump } from '../../health/facts/last-dump.ts';
import { checksumRecords } from '../../checksums/record.ts';
import type { FeatureContext, LocalMember } from '../../feature.ts';
import { alteredSettings } from '../../health/facts/altered-settings.ts';
import { collectMemberFacts } from '../../health/facts/collect.ts';
import { fencedHosts } from '../../health/facts/fenced-hosts.ts';
import { fromAlerts } from '../../health/facts/from-alerts.ts';
import { fromDisk } from '../../health/facts/from-disk.ts';
import type { ApiProtection, Inspection } from '../../health/facts/inspection.ts';
import { unreadableLanguage } from '../../health/facts/log-language.ts';
import { platformFacts } from '../../health/facts/platform.ts';
import { pooledLocks } from '../../health/facts/pooled-locks.ts';
import { programFaults } from '../../health/facts/program-faults.ts';
import { setAsideCopies } from '../../health/facts/set-aside.ts';
import { CURRENT_TRENDS } from '../../health/facts/trends.ts';
import { unmanagedPrimaries } from '../../health/facts/unmanaged-primaries.ts';
import { inspectVirtualIp } from '../../health/facts/virtual-ip.ts';
import { thresholdsIn } from '../../health/thresholds.ts';
import { INSPECT_LABEL, parked } from '../../copies/places.ts';
import { askPoolClients, runningPools } from '../../routing/pgbouncer/clients.ts';
import type { DatabaseScan } from './database-scan.ts';
import { inspectLogins } from './inspect-logins.ts';
import { ownUnit } from '../../../system/own-unit.ts';
import { setupFacts } from '../../health/facts/from-setup.ts';
import { startupFacts } from '../../health/facts/startup.ts';
import { accountForNamedPrograms } from '../../../system/named-programs.ts';
import { inaccessibleFiles } from '../../health/facts/inaccessible-files.ts';

type Context = FeatureContext<'monitor'>;

const SCAN_MS = 3_000;

export async function inspectMember(context: Context, member: LocalMember, scan: DatabaseScan): Promise<Inspection> {
  const config = member.config();
  const databases = member.status()?.isPrimary === true ? inspectDatabases(scan) : undefined;
  const locks = inspectPools(context, member);
  // The pools answer one question at a time.
  const logins = within(
    locks.then(() => inspectLogins(context, member)),
    deadlineIn(context.clock, SCAN_MS),
  );
  const faults = programFaults(context.sources(), member, deadlineIn(context.clock, SCAN_MS));
  const language = CURRENT_TRENDS.has(member) ? unreadableLanguage(member) : undefined;
  const fenced = fencedHosts(member);
  const setAside = setAsideCopies(member);
  const inaccessible = fromDisk('inaccessible files', () => inaccessibleFiles(member));
  const altered = fromDisk('altered settings', () => alteredSettings(member.dataDir));
  const [facts, startup, setup, copy, lacksFirewall, primaries, virtualIp, alerting] = await Promise.all([
    collectMemberFacts(member, context.clock, 'fresh'),
    startupFacts(context, member),
    setupFacts(member),
    fromDisk('inspection copy', () => inspectionCopy(member)),
    fromDisk('firewall', isFirewallMissing),
    unmanagedPrimaries(context, member),
    inspectVirtualIp(),
    fromAlerts(context, config),
  ]);
  return {
    facts,
    ...alertSettingsOf(context),
    agent_version: ownVersion(),
    agent_unit: ownUnit(),
    superuser: superuserOf(context, config),
    api: apiProtection(config),
    ...startup,
    other_services: startup.other_services ?? [],
    has_setup_etcd: setup.hasSetupEtcd,
    is_from_setup: setup.isFromSetup,
    ...alerting,
    platform: await platformFacts(),
    known_faults: await faults,
    api_urls: member.status()?.apiUrls,
    recent_members: Object.keys(member.status()?.connUrls ?? {}),
    is_firewall_missing: lacksFirewall === true,
    has_unprivileged_hooks: hasUnprivilegedHooks(config),
    skipped_etcd_check: skippedCheck(config.etcd),
    ...(await databases),
    pooled_locks: await locks,
    logins: await logins,
    fenced_hosts: (await fenced).map(({ name }) => name),
    altered_settings: await altered,
    unreadable_language: await language,
    virtual_ip: virtualIp,
    inspection_copy: copy ?? null,
    checksums: checksumRecords(context),
    last_dump: lastScheduledDump(context),
    set_aside: await setAside,
    unreadable_files: (await inaccessible)?.unreadable,
    unwritable_directories: (await inaccessible)?.unwritable,
    unmanaged_primaries: primaries,
  };
}

function alertSettingsOf(context: Context): Pick<Inspection, 'thresholds' | 'alert_channels' | 'sends_only_critical'> {
  const alerts = featureSettingsOf(context.sources(), 'alerts');
  if (!('settings' in alerts)) return { thresholds: null, alert_channels: 0 };
  const { settings } = alerts;
  return {
    thresholds: thresholdsIn(settings),
    alert_channels: settings.isEnabled ? settings.channels.length : 0,
    sends_only_critical: takesOnlyCritical(settings),
  };
}

async function inspectDatabases(scan: DatabaseScan): Promise<Pick<Inspection, 'unsafe_lookups' | 'unlogged_tables'>> {
  const result = await scan.read(SCAN_MS).catch(() => undefined);
  return {
    unsafe_lookups: { databases: result?.unsafeLookups ?? [], is_complete: result?.unlogged.unchecked.length === 0 },
    unlogged_tables: result?.unlogged,
  };
}

/** Undefined if the search fails or takes too long. A PostgreSQL that does not answer has findings of its own. */
async function inspectPools(context: Context, member: LocalMember): Promise<Inspection['pooled_locks']> {
  if (member.status()?.isPrimary !== true || runningPools(context).length === 0) return undefined;
  const search = pooledLocks(member, async (pids) => (await askPoolClients(context, pids)).servers);
  return within(search, deadlineIn(context.clock, SCAN_MS)).catch((error: unknown) => {
    context.log.log('DEBUG', `could not look for advisory locks: ${reasonOf(error)}`);
    return undefined;
  });
}

/** Looks for the directory, because it stays when its server has stopped. */
async function inspectionCopy({ dataDir }: LocalMember): Promise<string | undefined> {
  const dir = parked(await realpath(dataDir).catch(() => dataDir), INSPECT_LABEL);
  return (await exists(dir)) ? dir : undefined;
}

function superuserOf(context: Context, { postgresql }: LocalConfig): Inspection['superuser'] {
  const written = ['postgresql', 'authentication', 'superuser'].reduce(recordField, context.sources().local);
  const file = written['password_file'];
  return {
    username: postgresql.superuser.username,
    password_file: typeof file === 'string' && file !== '' ? file : null,
  };
}

function hasUnprivilegedHooks({ postgresql: { callbacks, prePromote, beforeStop } }: LocalConfig): boolean {
  const hasHooks = [...Object.values(callbacks), prePromote, beforeStop].some((words) => words !== undefined);
  return hasHooks && accountForNamedPrograms() !== undefined;
}

function isLoopback(host: string): boolean {
  return /^(?:localhost|127\.[\d.]+|::1)$/.test(host);
}

function apiProtection({ restapi, kornak }: LocalConfig): ApiProtection {
  const hasDefaultAccess = reliesOnDerivedLogin(restapi) && !restapi.allowsMembers;
  const hasOwnLogin = restapi.authentication !== undefined || (restapi.tls?.verifyClient ?? 'none') !== 'none';
  return {
    listen: hostPortText(restapi.listen),
    is_authenticated: hasOwnLogin || (hasDefaultAccess && restapi.defaultLogins.length > 0),
    is_restricted:
      isLoopback(restapi.listen.host) || restapi.allowlist !== undefined || restapi.allowsMembers || hasDefaultAccess,
    has_default_access: hasDefaultAccess,
    is_tls: restapi.tls !== undefined,
    verifies_peers: kornak.verifiesPeers,
  };
}
