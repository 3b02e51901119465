import type { KornakCapabilities, MemberData, SettingsStatus, Tags } from '../model/cluster.ts';
import type { UnfitKind } from '../model/health.ts';
import { REPLAY_STALLS } from '../model/readiness.ts';
import { compactJson } from './compact-json.ts';
import type { Decoded } from './decoded.ts';
import { countField, countFrom, fieldOf, lsnField, recordFromJson, textField, timelineFrom } from './fields.ts';
import { isRecord, type JsonRecord } from '../basics/json-record.ts';
import { walReportFields, walReportIn, walUncheckedIn } from './wal-fields.ts';
import { checksIn, fitnessIn } from './fitness-fields.ts';
import { crashEndIn, slotReportIn } from './slots-key.ts';

/** The data of a member whose key is absent or invalid. */
export const NO_MEMBER_DATA: MemberData = {
  connUrl: undefined,
  apiUrl: undefined,
  state: 'unknown',
  role: 'unknown',
  version: undefined,
};

export function decodeMember(text: string): Decoded<MemberData> {
  if (text.startsWith('postgres')) return decodeLegacyUrl(text);
  const record = recordFromJson(text);
  if (record === undefined) return { value: NO_MEMBER_DATA, why: 'not a JSON object' };
  return { value: { ...identityFrom(record), ...positionsFrom(record), ...noticesFrom(record) } };
}

export function encodeMember(data: MemberData): string {
  return compactJson({
    conn_url: data.connUrl,
    api_url: data.apiUrl,
    state: data.state,
    role: data.role,
    version: data.version,
    site: data.site,
    proxy_url: data.proxyUrl,
    checkpoint_after_promote: data.checkpointAfterPromote,
    tags: data.tags,
    pending_restart: data.pendingRestart,
    pending_restart_reason: data.pendingRestartReason,
    xlog_location: data.xlogLocation,
    replay_lsn: data.replayLsn,
    receive_lsn: data.receiveLsn,
    replication_state: data.replicationState,
    timeline: data.timeline,
    scheduled_restart: data.scheduledRestart,
    pause: data.pause,
    kornak: kornakFields(data.kornak),
  });
}

type Identity = Pick<MemberData, 'connUrl' | 'apiUrl' | 'state' | 'role' | 'version' | 'site' | 'proxyUrl'>;

function identityFrom(record: JsonRecord): Identity {
  const role = textField(record, 'role') ?? NO_MEMBER_DATA.role;
  const site = textField(record, 'site');
  const proxyUrl = textField(record, 'proxy_url');
  return {
    connUrl: textField(record, 'conn_url') ?? urlFromParts(fieldOf(record, 'conn_kwargs')),
    apiUrl: textField(record, 'api_url'),
    state: textField(record, 'state') ?? NO_MEMBER_DATA.state,
    // Patroni before 4.0 writes `master`.
    role: role === 'master' ? 'primary' : role,
    version: textField(record, 'version'),
    ...(site === undefined ? {} : { site }),
    ...(proxyUrl === undefined ? {} : { proxyUrl }),
  };
}

type Positions = Pick<MemberData, 'xlogLocation' | 'replayLsn' | 'receiveLsn' | 'replicationState' | 'timeline'>;

function positionsFrom(record: JsonRecord): Positions {
  const xlogLocation = lsnField(record, 'xlog_location');
  const replayLsn = lsnField(record, 'replay_lsn');
  const receiveLsn = lsnField(record, 'receive_lsn');
  const replicationState = textField(record, 'replication_state');
  const timeline = timelineFrom(fieldOf(record, 'timeline'));
  return {
    ...(xlogLocation === undefined ? {} : { xlogLocation }),
    ...(replayLsn === undefined ? {} : { replayLsn }),
    ...(receiveLsn === undefined ? {} : { receiveLsn }),
    ...(replicationState === undefined ? {} : { replicationState }),
    ...(timeline === undefined ? {} : { timeline }),
  };
}

type Notices = Omit<MemberData, keyof Identity | keyof Positions>;

function noticesFrom(record: JsonRecord): Notices {
  const tags = jsonMap(record, 'tags');
  const pendingRestartReason = jsonMap(record, 'pending_restart_reason');
  const scheduledRestart = jsonMap(record, 'scheduled_restart');
  const kornak = capabilitiesFrom(fieldOf(record, 'kornak'));
  return {
    ...(fieldOf(record, 'checkpoint_after_promote') === false ? { checkpointAfterPromote: false } : {}),
    ...(tags === undefined ? {} : { tags }),
    ...(fieldOf(record, 'pending_restart') === true ? { pendingRestart: true } : {}),
    ...(pendingRestartReason === undefined ? {} : { pendingRestartReason }),
    ...(scheduledRestart === undefined ? {} : { scheduledRestart }),
    ...(fieldOf(record, 'pause') === true ? { pause: true } : {}),
    ...(kornak === undefined ? {} : { kornak }),
  };
}

/** Any JSON value is a valid tag value. */
function isJsonMap(value: unknown): value is Tags {
  return isRecord(value);
}

function jsonMap(record: JsonRecord, name: string): Tags | undefined {
  const value = fieldOf(record, name);
  return isJsonMap(value) ? value : undefined;
}

const UNFIT: readonly UnfitKind[] = ['hung', 'stalled', 'readOnly', 'full', 'failing'];

function kornakFields(capabilities: KornakCapabilities | undefined): Readonly<Record<string, unknown>> | undefined {
  if (capabilities === undefined) return undefined;
  const { protocol, can, unfit, walFreeMiB, unfenced, synchronousCommit, healing, catalogXmins } = capabilities;
  return {
    protocol,
    release: capabilities.release,
    can,
    unfit,
    concerns: capabilities.concerns,
    refused_logins: capabilities.refusedLogins,
    successor_check: capabilities.successorCheck,
    passed_check: capabilities.passedCheck,
    receives_wal: capabilities.receivesWal,
    sort_libraries: capabilities.sortLibraries,
    wal_free_mib: walFreeMiB,
    wal_room_mib: capabilities.walRoomMiB,
    unfenced,
    bound: capabilities.bound,
    resigned: capabilities.resigned,
    suspects: capabilities.suspects,
    bypassed: capabilities.bypassed,
    replay_stall: capabilities.replayStall,
    synchronous_commit: synchronousCommit,
    healing,
    feature_host_failure: capabilities.featureHostFailure,
    catalog_xmin: catalogXmins,
    slots: capabilities.slots,
    crash_end: capabilities.crashEnd,
    failover_slots: capabilities.failoverSlots,
    wal_unchecked: capabilities.walUnchecked,
    wal: walReportFields(capabilities.wal),
    settings: capabilities.settings && settingsFields(capabilities.settings),
  };
}

/** The format in etcd and in the REST API. */
export function settingsFields({ revision, refused, refusedLocal, corrected }: SettingsStatus): JsonRecord {
  return { revision, refused, refused_local: refusedLocal, corrected };
}

function settingsFrom(value: unknown): Pick<KornakCapabilities, 'settings'> {
  if (!isRecord(value)) return {};
  const [refused, refusedLocal, corrected] = ['refused', 'refused_local', 'corrected'].map((name) =>
    textField(value, name),
  );
  return { settings: { revision: countField(value, 'revision') ?? 0, refused, refusedLocal, corrected } };
}

function boundFrom(value: unknown): Pick<KornakCapabilities, 'bound'> {
  return value === true ? { bound: true } : {};
}

function releaseFrom(record: JsonRecord): Pick<KornakCapabilities, 'release'> {
  const release = textField(record, 'release');
  return release === undefined ? {} : { release };
}

function featureHostFrom(record: JsonRecord): Pick<KornakCapabilities, 'featureHostFailure'> {
  const featureHostFailure = textField(record, 'feature_host_failure');
  return featureHostFailure === undefined ? {} : { featureHostFailure };
}

function termsFrom(record: JsonRecord): Pick<KornakCapabilities, 'resigned' | 'suspects'> {
  const resigned = countField(record, 'resigned');
  const suspects = countField(record, 'suspects');
  return { ...(resigned !== undefined && { resigned }), ...(suspects !== undefined && { suspects }) };
}

function bypassedFrom(value: unknown): Pick<KornakCapabilities, 'bypassed'> {
  return Array.isArray(value) ? { bypassed: value.filter((name) => typeof name === 'string') } : {};
}

function replayStallFrom(record: JsonRecord): Pick<KornakCapabilities, 'replayStall'> {
  const replayStall = REPLAY_STALLS.find((stall) => stall === textField(record, 'replay_stall'));
  return replayStall === undefined ? {} : { replayStall };
}

function capabilitiesFrom(value: unknown): KornakCapabilities | undefined {
  if (!isRecord(value)) return undefined;
  const protocol = countField(value, 'protocol');
  const can = fieldOf(value, 'can');
  if (protocol === undefined || !Array.isArray(can)) return undefined;
  const unfit = UNFIT.find((kind) => kind === textField(value, 'unfit'));
  const walFreeMiB = countField(value, 'wal_free_mib');
  const walRoomMiB = countField(value, 'wal_room_mib');
  const unfenced = countField(value, 'unfenced');
  const synchronousCommit = textField(value, 'synchronous_commit');
  const healing = healingFrom(fieldOf(value, 'healing'));
  const catalogXmins = xminsFrom(fieldOf(value, 'catalog_xmin'));
  return {
    protocol,
    can: can.filter((what) => typeof what === 'string'),
    ...releaseFrom(value),
    ...(unfit === undefined ? {} : { unfit }),
    ...(walFreeMiB === undefined ? {} : { walFreeMiB }),
    ...(walRoomMiB === undefined ? {} : { walRoomMiB }),
    ...(unfenced === undefined ? {} : { unfenced }),
    ...(synchronousCommit === undefined ? {} : { synchronousCommit }),
    ...(healing === undefined ? {} : { healing }),
    ...(catalogXmins === undefined ? {} : { catalogXmins }),
    ...slotReportIn(value),
    ...crashEndIn(value),
    ...failoverSlotsFrom(fieldOf(value, 'failover_slots')),
    ...boundFrom(fieldOf(value, 'bound')),
    ...featureHostFrom(value),
    ...termsFrom(value),
    ...bypassedFrom(fieldOf(value, 'bypassed')),
    ...fitnessIn(value),
    ...checksIn(value),
    ...walReportIn(value),
    ...walUncheckedIn(value),
    ...replayStallFrom(value),
    ...settingsFrom(fieldOf(value, 'settings')),
  };
}

function xminsFrom(value: unknown): KornakCapabilities['catalogXmins'] {
  if (!isRecord(value)) return undefined;
  const xmins = Object.entries(value).flatMap(([name, xmin]) => {
    const count = countFrom(xmin);
    return count === undefined ? [] : [[name, count] as const];
  });
  return Object.fromEntries(xmins);
}

function failoverSlotsFrom(value: unknown): Pick<KornakCapabilities, 'failoverSlots'> {
  if (!isRecord(value)) return {};
  const positions = Object.keys(value).flatMap((name) => {
    const position = lsnField(value, name);
    return position === undefined ? [] : [[name, position] as const];
  });
  return { failoverSlots: Object.fromEntries(positions) };
}

function healingFrom(value: unknown): KornakCapabilities['healing'] {
  if (!isRecord(value)) return undefined;
  const rung = textField(value, 'rung');
  const why = textField(value, 'why');
  return rung === undefined || why === undefined ? undefined : { rung, why, tries: countField(value, 'tries') ?? 1 };
}

function urlFromParts(parts: unknown): string | undefined {
  if (!isRecord(parts)) return undefined;
  const host = textField(parts, 'host');
  if (host === undefined) return undefined;
  const port = fieldOf(parts, 'port');
  const database = textField(parts, 'dbname') ?? textField(parts, 'database') ?? 'postgres';
  const bracketed = host.includes(':') ? `[${host}]` : host;
  return `postgres://${bracketed}:${typeof port === 'number' || typeof port === 'string' ? port : 5432}/${database}`;
}

/** Before it used JSON, Patroni stored the connection URL, with the API URL as application_name. */
function decodeLegacyUrl(text: string): Decoded<MemberData> {
  const [connUrl = '', query = ''] = text.split('?', 2);
  const pair = query.split('&').find((part) => part.startsWith('application_name='));
  const apiUrl = pair === undefined ? undefined : unescaped(pair.slice('application_name='.length));
  return { value: { ...NO_MEMBER_DATA, connUrl, apiUrl } };
}

function unescaped(text: string): string | undefined {
  try {
    return decodeURIComponent(text);
  } catch {
    return undefined;
  }
}
