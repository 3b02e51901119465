import { slotNameOf } from '../basics/slot-name.ts';
import { readSettings, type Setting, type Settings, type ValuesOf } from './declaration.ts';
import { isStandbyCluster } from './is-standby-cluster.ts';
import { parameterText } from './parameter-text.ts';
import { integerFromText } from './quantity.ts';
import { isRecord } from '../basics/json-record.ts';
import { note, readerBelow, type SettingReader, valueOf } from './read-settings.ts';

const DEFAULT_PORT = 5432;
const PORT_MAX = 65_535;
/** PostgreSQL's maximum for recovery_min_apply_delay. */
const DELAY_MS_MAX = 2_147_483_647;
/** Also matches an IPv6 address without brackets. The value is written to PostgreSQL's configuration files. */
const HOST = /^[^\s\p{C}/?'"\\@,]+$/u;

const SETTINGS = {
  /** undefined: WAL comes only from the archive. */
  host: {
    key: 'host',
    types: ['text'],
    description: 'Host of the remote cluster. With several comma-separated hosts, the writable one is followed.',
    read: hostOf,
  },
  ports: {
    key: 'port',
    types: ['integer', 'text'],
    min: 1,
    max: PORT_MAX,
    description: `Port of the remote cluster, ${DEFAULT_PORT} if unset. A comma-separated list has one port for each host.`,
    read: portsOf,
  },
  applicationName: {
    key: 'application_name',
    types: ['text'],
    description:
      "The standby leader's application_name on the remote cluster. If unset, kornak.standby_application_name decides.",
    read: applicationNameOf,
  },
  primarySlotName: {
    key: 'primary_slot_name',
    types: ['text'],
    description: 'An existing replication slot on the remote cluster. If unset, no slot is used.',
    read: slotOf,
  },
  createReplicaMethods: {
    key: 'create_replica_methods',
    types: ['list'],
    description: 'Replaces postgresql.create_replica_methods while this is a standby cluster.',
    read: methodsOf,
  },
  restoreCommand: {
    key: 'restore_command',
    types: ['text'],
    description: "Command that fetches WAL from the remote cluster's archive.",
    read: commandAt,
  },
  archiveCleanupCommand: {
    key: 'archive_cleanup_command',
    types: ['text'],
    description: 'Command that removes WAL that is no longer needed from that archive.',
    read: commandAt,
  },
  recoveryMinApplyDelay: {
    key: 'recovery_min_apply_delay',
    types: ['text', 'integer'],
    description: 'Replay delay of the standby leader. It does not apply to the other members.',
    read: delayOf,
  },
} satisfies Settings;

export interface StandbySettings extends Omit<ValuesOf<typeof SETTINGS>, 'ports'> {
  /** That of the first host. */
  readonly port: number;
  /** Set if each host has its own port. */
  readonly ports?: readonly number[];
}

/** undefined: this is not a standby cluster. An invalid value rejects the whole document. */
export const STANDBY_CLUSTER: Setting<StandbySettings | undefined> = {
  key: 'standby_cluster',
  types: ['map'],
  description: 'Makes this a standby cluster, which replicates from a remote cluster and is never synchronous.',
  settings: SETTINGS,
  read: readStandbySection,
};

function readStandbySection(reader: SettingReader, key: string): StandbySettings | undefined {
  const value = valueOf(reader, key);
  const isNone = value === undefined || value === null || value === false;
  if (isNone || (isRecord(value) && Object.keys(value).length === 0)) return undefined;
  if (isStandbyCluster(reader.map)) return readSource(readerBelow(reader, key));
  // Patroni ignores what is left of the section after a promotion. But a misspelled host must not promote the cluster.
  const known = Object.values(SETTINGS).map((setting) => setting.key);
  const isLeftOver = isRecord(value) && Object.keys(value).every((name) => known.includes(name));
  note(reader, key, 'must specify a source: host, port or restore_command', isLeftOver ? 'warning' : 'rejects');
  return undefined;
}

function readSource(reader: SettingReader): StandbySettings {
  const { ports = [], ...given } = readSettings(SETTINGS, reader);
  const streams = given.restoreCommand === undefined || ports.length > 0;
  const host = given.host ?? (streams ? 'localhost' : undefined);
  if (ports.length > 1 && ports.length !== host?.split(',').length)
    refuse(reader, 'port', 'must be one port, or one port for each host');
  return { ...given, host, port: ports[0] ?? DEFAULT_PORT, ...(ports.length > 1 && { ports }) };
}

/** The source can be followed under another name, so an invalid one does not reject the document. */
function applicationNameOf(reader: SettingReader, key: string): string | undefined {
  const value = valueOf(reader, key);
  if (isNothing(value)) return undefined;
  if (typeof value === 'number' || isOneLine(value)) return String(value);
  note(reader, key, 'must be one line of text; ignored');
  return undefined;
}

function slotOf(reader: SettingReader, key: string): string | undefined {
  const name = lineAt(reader, key);
  return name === undefined ? undefined : slotNameOf(name);
}

function isNothing(value: unknown): boolean {
  return value === undefined || value === null || value === false || value === '' || value === 0;
}

function refuse(reader: SettingReader, key: string, reason: string): undefined {
  note(reader, key, reason, 'rejects');
  return undefined;
}

function hostOf(reader: SettingReader, key: string): string | undefined {
  const value = valueOf(reader, key);
  if (isNothing(value)) return undefined;
  const hosts = typeof value === 'string' ? value.split(',').map((host) => host.trim()) : [];
  if (hosts.length === 0 || hosts.some((host) => !HOST.test(host)))
    return refuse(reader, key, 'must be a host name or an address, or a comma-separated list of them');
  return hosts.join(',');
}

function portsOf(reader: SettingReader, key: string): readonly number[] | undefined {
  const value = valueOf(reader, key);
  if (isNothing(value)) return undefined;
  const ports = (typeof value === 'string' ? value.split(',') : [value]).map((port) => integerFromText(port) ?? 0);
  if (ports.every((port) => port >= 1 && port <= PORT_MAX)) return ports;
  return refuse(reader, key, `must be a port between 1 and ${PORT_MAX}, or a comma-separated list of them`);
}

function commandAt(reader: SettingReader, key: string): string | undefined {
  const value = valueOf(reader, key);
  if (isNothing(value)) return undefined;
  return (typeof value === 'string' ? parameterText(value) : undefined) ?? refuse(reader, key, 'must be text');
}

function isOneLine(value: unknown): value is string {
  return typeof value === 'string' && !/\p{C}/u.test(value);
}

function lineAt(reader: SettingReader, key: string): string | undefined {
  const value = valueOf(reader, key);
  if (isNothing(value)) return undefined;
  return isOneLine(value) ? value : refuse(reader, key, 'must be one line of text');
}

function delayOf(reader: SettingReader, key: string): string | undefined {
  const value = valueOf(reader, key);
  if (isNothing(value)) return undefined;
  const ms = integerFromText(value, 'ms');
  if (ms === undefined || ms < 0) return refuse(reader, key, 'must be milliseconds, or a time such as 5min');
  if (ms > DELAY_MS_MAX) return refuse(reader, key, 'must be at most 24 days');
  return typeof value === 'number' ? String(value) : lineAt(reader, key);
}

function methodsOf(reader: SettingReader, key: string): readonly string[] {
  const value = valueOf(reader, key);
  if (isNothing(value)) return [];
  if (Array.isArray(value) && value.every((name): name is string => typeof name === 'string' && name !== ''))
    return value;
  refuse(reader, key, 'must be a list of names');
  return [];
}
