// The members of a cluster as table rows, independent of the output format.
import { type LagShown, listedRole, type ShownMember, shownMembers } from '../../api/status/cluster-document.ts';
import type { ClusterView, MemberData, SettingsStatus, Tags, TagValue } from '../../core/model/cluster.ts';
import { fitnessLabels } from '../../client/members/trouble.ts';

/** An empty cell is ''. */
export interface MemberRow {
  readonly Site: string;
  readonly Member: string;
  readonly Host: string;
  readonly Role: string;
  readonly State: string;
  readonly TL: number | '';
  readonly 'Receive LSN': string;
  readonly 'Receive Lag': number | '';
  readonly 'Replay LSN': string;
  readonly 'Replay Lag': number | '';
  readonly 'Pending restart': string;
  /** One entry for each parameter, with its old and new value. */
  readonly 'Pending restart reason': readonly string[];
  readonly 'Scheduled restart': string;
  /** Problems that a Kornak member reports about itself. */
  readonly Trouble: string;
  readonly Tags: Tags;
  /** The current repair step, and why the member is not streaming. */
  readonly Healing: string;
}

export function memberRows(view: ClusterView): readonly MemberRow[] {
  const members = shownMembers(view);
  const hosts = members.map(({ host }) => host).filter((host) => host !== undefined);
  const withPort =
    members.some(({ port }) => port !== undefined && port !== 5432) || new Set(hosts).size < hosts.length;
  return members.map((member) => memberRow(member, withPort));
}

function memberRow(member: ShownMember, withPort: boolean): MemberRow {
  const { name, state, data, host, port } = member;
  return {
    Site: data.site ?? '',
    Member: name,
    Host: host === undefined ? '' : withPort ? `${host}:${port ?? 5432}` : host,
    Role: listedRole(member)
      .replace('_', ' ')
      .replaceAll(/\b[a-z]/g, (letter) => letter.toUpperCase()),
    State: state,
    TL: data.timeline ?? '',
    ...lagCells(member),
    'Pending restart': data.pendingRestart === true ? '*' : '',
    'Pending restart reason': restartReasons(data),
    'Scheduled restart': scheduledRestart(data),
    Trouble: trouble(data),
    Tags: data.tags ?? {},
    Healing: healingText(data),
  };
}

function healingText({ kornak }: MemberData): string {
  const { rung, tries, why } = kornak?.healing ?? {};
  if (rung === undefined) return '';
  return `${rung}${tries === undefined || tries < 2 ? '' : ` (try ${tries})`}: ${why}`;
}

function trouble(data: MemberData): string {
  const { kornak } = data;
  const left = kornak?.unfenced;
  return [
    ...fitnessLabels(data),
    ...(left === undefined ? [] : [`not fenced: ${left} processes survived SIGKILL`]),
    ...settingsTrouble(kornak?.settings),
  ].join('; ');
}

function settingsTrouble(status: SettingsStatus | undefined): readonly string[] {
  const said = {
    '/config refused': status?.refused,
    'local file refused': status?.refusedLocal,
    'settings adjusted': status?.corrected,
  };
  return Object.entries(said).flatMap(([what, why]) => (why === undefined ? [] : [`${what}: ${why}`]));
}

type LagCells = Pick<MemberRow, 'Receive LSN' | 'Receive Lag' | 'Replay LSN' | 'Replay Lag'>;

/** An old Patroni reports only one position. It is the receive LSN while streaming, and the replay LSN otherwise. */
function lagCells({ lags, state }: ShownMember): LagCells {
  if (lags === undefined) return { 'Receive LSN': '', 'Receive Lag': '', 'Replay LSN': '', 'Replay Lag': '' };
  const { receive, replay, any } = lags;
  const isOld = receive === 'unknown' && replay === 'unknown' && any !== 'unknown';
  const received = isOld && state === 'streaming' ? any : receive;
  const replayed = isOld && state !== 'streaming' ? any : replay;
  return {
    'Receive LSN': lsnCell(received),
    'Receive Lag': lagCell(received),
    'Replay LSN': lsnCell(replayed),
    'Replay Lag': lagCell(replayed),
  };
}

function lsnCell(lag: LagShown): string {
  return lag === 'unknown' ? lag : lag.lsn;
}

/** Rounded to MB, half to even, as in patronictl. */
function lagCell(lag: LagShown): number | '' {
  if (lag === 'unknown') return '';
  const megabytes = Number(lag.lag) / 1024 ** 2;
  const below = Math.floor(megabytes);
  if (megabytes - below !== 0.5) return Math.round(megabytes);
  return below % 2 === 0 ? below : below + 1;
}

function restartReasons({ pendingRestartReason = {} }: MemberData): readonly string[] {
  return Object.entries(pendingRestartReason)
    .toSorted(([a], [b]) => (a < b ? -1 : 1))
    .map(([parameter, change]) => `${parameter}: ${field(change, 'old_value')}->${field(change, 'new_value')}`);
}

function scheduledRestart({ scheduledRestart: planned }: MemberData): string {
  const at = planned?.['schedule'];
  if (typeof at !== 'string') return '';
  const version = planned?.['postgres_version'];
  return typeof version === 'string' ? `${at} if version < ${version}` : at;
}

function field(value: TagValue, name: string): string {
  if (typeof value !== 'object' || value === null || !Object.hasOwn(value, name)) return '';
  const found: unknown = Object.entries(value).find(([key]) => key === name)?.[1];
  return typeof found === 'string' || typeof found === 'number' ? String(found) : '';
}
