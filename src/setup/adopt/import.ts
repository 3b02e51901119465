// Translates a running server's configuration into the keys of a cluster file. It does no I/O.
import type { X509Certificate } from 'node:crypto';
import { OTHER_STORES } from '../../config/review/review-stores.ts';
import { ETCD, type EtcdConfig } from '../../config/sections/etcd.ts';
import type { Report } from '../../config/report.ts';
import { isLoopback, isWildcard, splitHostPort } from '../../config/values/address.ts';
import { slotNameOf } from '../../core/basics/slot-name.ts';
import { isRecord, type JsonRecord } from '../../core/basics/json-record.ts';
import { isTableSyncSlot } from '../../core/model/logical-slot.ts';
import { booleanFromWord } from '../../core/settings/boolean-word.ts';
import { controlledParameter } from '../../core/settings/controlled-parameters.ts';
import { certificatesIn, summaryOf } from '../../features/admin/tls/certificates.ts';
import { hbaRules } from '../cluster-file/hba-line.ts';
import { withoutEmpty } from '../cluster-file/setting-paths.ts';
import { ruleLines } from './access-rules.ts';
import { type OldAgent, type Server, settingAt, textAt } from './inspect.ts';

export const SOCKET_DIR = '/var/run/postgresql';

/** Setup or the agent decides these. Debian's stats_temp_directory exists only when its own tools start the server. */
const NOT_IMPORTED =
  /^(listen_addresses|port|cluster_name|data_directory|(config|hba|ident|external_pid|promote_trigger)_file|stats_temp_directory|unix_socket_directories|ssl|ssl_(cert|key|ca)_file|wal_log_hints|synchronous_standby_names|primary_(conninfo|slot_name)|recovery_target.*|recovery_min_apply_delay)$/;

const RECOVERY_COMMANDS = ['restore_command', 'archive_cleanup_command', 'recovery_end_command'];

/** By section, the keys of a member's file that setup writes itself. All others are kept. */
const REPLACED_KEYS = {
  restapi: /^(listen|connect_address|authentication|certfile|keyfile.*|cafile)$/,
  postgresql:
    /^(listen|connect_address|(data|config|bin)_dir|custom_conf|authentication|pgpass|use_unix_socket.*|parameters|pg_hba|pg_ident)$/,
  kornak: /^(verify_peers|backup|alerts|probe)$/,
};

export function listItems(text: string | undefined): readonly string[] {
  return (text ?? '')
    .split(',')
    .map((item) => item.trim().replace(/^"(.*)"$/, '$1'))
    .filter((item) => item !== '');
}

/** Left from a plain server's time as a standby. They would run on the new replicas, where a cleanup command deletes archived WAL. */
export function dormantCommands({ agent, written }: Server): readonly string[] {
  const names = written.flatMap(([name, value]) => (value === '' ? [] : name.toLowerCase()));
  return agent === undefined ? RECOVERY_COMMANDS.filter((name) => names.includes(name)) : [];
}

/** The cluster file keeps the server's own WAL archiving. */
export function hasOwnArchiving(parameters: JsonRecord): boolean {
  return (
    booleanFromWord(parameters['archive_mode'] ?? 'off') !== false &&
    ['archive_command', 'archive_library'].some((name) => textAt(parameters, name))
  );
}

/** What the server would run with after a restart, by lower-case name. Values that a member cannot have are left out. */
export function importedParameters(server: Server): Readonly<Record<string, string>> {
  const { written, commandLine, running } = server;
  const dormant = dormantCommands(server);
  const all = new Map([
    ...written.map(([name, value]) => [name.toLowerCase(), value] as const),
    ...commandLine.map((name) => [name, running[name] ?? ''] as const),
  ]);
  const isKept = ([name, value]: readonly [string, string]): boolean => {
    const rule = controlledParameter(name);
    const isOwnArchiving = /^(archive|restore)_command$/.test(name) && /^$|\/features\/backup\//.test(value);
    const isUnused = dormant.includes(name) || (running['ssl'] === 'off' && name.startsWith('ssl_'));
    if (NOT_IMPORTED.test(name) || isOwnArchiving || isUnused) return false;
    // A stated archive_mode = off would override the backup section.
    return name === 'archive_mode'
      ? booleanFromWord(value) !== false
      : rule === undefined || rule.read(value) !== undefined;
  };
  return Object.fromEntries([...all].filter(isKept));
}

/** The slots of other consumers than the members. */
export function consumerSlots({ slots }: Server, members: readonly string[]): Server['slots'] {
  return slots.filter(({ name }) => !members.map(slotNameOf).includes(name) && !isTableSyncSlot(name));
}

/** The standbys and WAL receivers that are not members. */
export function otherStandbys({ standbys }: Server, members: readonly string[]): Server['standbys'] {
  return standbys.filter(({ name }) => !members.includes(name));
}

/** Each clone briefly needs a second slot and a second WAL sender. */
export function sendersNeeded(server: Server, members: readonly string[]): number {
  const withoutSlot = otherStandbys(server, members).filter(({ hasSlot }) => !hasSlot);
  return consumerSlots(server, members).length + withoutSlot.length + 2 * (members.length - 1);
}

/** The proxies let a network log in as anyone, so only those that already may are listed. After a `reject`, that is not certain. */
export function importedClients(lines: readonly string[]): readonly string[] {
  const rules = hbaRules(lines);
  const remote = rules.filter(({ networks }) => networks?.every((each) => /^(127\.|::1\/)/.test(each)) !== true);
  const end = remote.findIndex((rule) => !rule.isPasswordOnly);
  const open = remote.slice(0, end < 0 ? undefined : end).filter(({ isForAll }) => isForAll);
  return [...new Set(open.flatMap(({ networks }) => networks ?? []))];
}

/** Undefined without TLS, and for the certificate that Debian generates. */
export function ownCertificate({ certificate, running }: Server): X509Certificate | undefined {
  return running['ssl_cert_file']?.endsWith('/ssl-cert-snakeoil.pem') ? undefined : certificatesIn(certificate)[0];
}

/** The names in the server's own certificate. */
export function certificateNames(server: Server): readonly string[] {
  const certificate = ownCertificate(server);
  if (certificate === undefined) return [];
  const { hosts, commonName } = summaryOf(certificate);
  return [...new Set(hosts.concat(commonName ?? []))];
}

/** Patroni uses the first one in alphabetical order. */
export function storeOf({ config }: OldAgent): string {
  return [...Object.keys(OTHER_STORES), 'etcd3'].toSorted().find((name) => isRecord(config[name])) ?? 'etcd3';
}

/** Undefined for another store. The servers behind etcd's v2 API also serve v3. */
export function etcdOf(agent: OldAgent): EtcdConfig | undefined {
  const store = storeOf(agent);
  if (!store.startsWith('etcd')) return undefined;
  const report: Report = { document: { map: agent.config, places: new Map() }, findings: [] };
  const etcd = ETCD.decode(agent.config[store], { path: [store], report });
  return report.findings.some(({ severity }) => severity === 'error') ? undefined : etcd;
}

/** The value of `adopt.member`, with its secrets. `address` is that of the server's node. */
export function memberSettings(server: Server, address: string): JsonRecord {
  const config = server.agent?.config;
  const kept = (section: keyof typeof REPLACED_KEYS): JsonRecord => {
    const entries = Object.entries(isRecord(config?.[section]) ? config[section] : {});
    return Object.fromEntries(entries.filter(([key]) => !REPLACED_KEYS[section].test(key)));
  };
  const apiListen = textAt(config, 'restapi.listen') ?? `${address}:1`;
  const sockets = listItems(server.running['unix_socket_directories']).filter(
    (dir) => dir.startsWith('/') && !/^(\/var)?\/run\/postgresql\/?$/.test(dir),
  );
  return withoutEmpty({
    namespace: settingAt(config, 'namespace'),
    restapi: {
      ...kept('restapi'),
      listen: isWildcard(splitHostPort(apiListen)?.host ?? address) ? apiListen : undefined,
      authentication: { username: textAt(config, 'restapi.authentication.username') },
    },
    postgresql: {
      ...kept('postgresql'),
      listen: listenOf(server, address),
      pg_ident: ruleLines(server.ident),
      parameters: {
        unix_socket_directories: sockets.length === 0 ? undefined : [SOCKET_DIR, ...sockets].join(','),
        ssl_ca_file: server.running['ssl'] === 'on' ? server.running['ssl_ca_file'] : undefined,
      },
    },
    kornak: kept('kornak'),
  });
}

/** Undefined if the node's address and localhost are enough. Other nodes do not have this one's further addresses. */
function listenOf({ running, port }: Server, address: string): string | undefined {
  const others = listItems(running['listen_addresses']).filter((each) => each !== address && !isLoopback(each));
  if (others.length === 0) return undefined;
  return `${others.join() === '0.0.0.0' ? '0.0.0.0' : '*'}:${port}`;
}
