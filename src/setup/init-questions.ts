// What `kornakctl setup init` asks, and the sections of the cluster file that the answers become.
import { isIP } from 'node:net';
import { isRecord, type JsonRecord } from '../core/model/json-record.ts';
import { InvalidValue } from '../config/settings/declaration.ts';
import { hostsWith } from './cluster-file/cluster-spec.ts';
import { decodeClusterMap, defaultClients } from './cluster-file/read-cluster-file.ts';
import { parseWindowStart } from './cluster-file/updates-section.ts';
import { keysOfAnswer, type Location, parseLocation, regionOf } from './init-locations.ts';
import { type GivenMachine, parseMachines, sshSection, withoutPrefixLength, wordsOf } from './init-machines.ts';

export interface InitFlags {
  readonly name?: string;
  readonly node?: readonly string[];
  readonly etcdHost?: string;
  readonly sshUser?: string;
  readonly clients?: readonly string[];
  readonly virtualIp?: string;
  readonly loadBalancer?: string;
  readonly localProxy?: boolean;
  readonly firewall?: boolean;
  readonly admins?: readonly string[];
  readonly publicPorts?: readonly string[];
  readonly maintenanceWindow?: string;
  readonly backup?: string;
  readonly alert?: string;
  readonly pauseTolerance?: string;
}

export interface Interview {
  readonly flags: InitFlags;
  /** The sections from the earlier answers. */
  readonly file: JsonRecord;
  /** Without a terminal, the answer is `fallback`, or empty. */
  readonly ask: (question: string, fallback?: string) => Promise<string>;
  /** Says how an answer was understood. */
  readonly note: (text: string) => void;
  /** Turns a path from the current directory into one from the cluster file. */
  readonly pathInFile: (path: string) => string;
  /** Gets a secret unless it is stored. With `isFile`, the answer is the path of a file that holds it. */
  readonly askSecret: (name: string, question: string, isFile: boolean) => Promise<void>;
}

export interface Topic {
  readonly title: string;
  readonly flags: readonly (keyof InitFlags)[];
  /** Throws InvalidValue. */
  readonly sections: (interview: Interview) => Promise<JsonRecord>;
}

type Values = Record<string, string | { readonly secret: string }>;

/** A key of a repository or a channel. */
interface Field {
  readonly question: string;
  readonly secret?: 'line' | 'file';
  /** A field without one is required. */
  readonly fallback?: string;
  readonly suggest?: (values: Values) => string | undefined;
  readonly appliesTo?: (values: Values) => boolean;
}

type Types = Readonly<Record<string, Readonly<Record<string, Field>>>>;

export const PASSPHRASE = 'backup-passphrase';

const usesKey = ({ key_type: type }: Values): boolean => type !== 'auto' && type !== 'web-id';

const REPOSITORIES: Types = {
  s3: {
    bucket: { question: 'Bucket' },
    endpoint: { question: 'Endpoint, such as s3.eu-central-1.amazonaws.com' },
    region: {
      question: 'Region, such as eu-central-1',
      suggest: ({ endpoint }) => (typeof endpoint === 'string' ? regionOf(endpoint) : undefined),
    },
    key: { question: 'Access key ID', secret: 'line', appliesTo: usesKey },
    key_secret: { question: 'Secret access key', secret: 'line', appliesTo: usesKey },
  },
  azure: {
    account: { question: 'Storage account' },
    container: { question: 'Container' },
    key: { question: 'Account key', secret: 'line', appliesTo: usesKey },
  },
  gcs: {
    bucket: { question: 'Bucket' },
    key: { question: "File with the service account's JSON key", secret: 'file', appliesTo: usesKey },
  },
  sftp: {
    host: { question: "Server, which must be in the nodes' ssh_known_hosts" },
    user: { question: 'Account' },
    path: { question: 'Directory on the server' },
    key: { question: 'File with the private SSH key', secret: 'file' },
  },
};

const CHANNELS: Types = {
  slack: { url: { question: 'URL of the incoming webhook', secret: 'line' } },
  telegram: { chat_id: { question: 'Chat ID' }, token: { question: 'Bot token', secret: 'line' } },
  smtp: {
    host: { question: 'Mail server' },
    port: { question: 'Port', fallback: '587' },
    from: { question: 'Sender' },
    to: { question: 'Recipients' },
    username: { question: 'User name, if the server needs a login', fallback: '' },
    password: { question: 'Password', secret: 'line', appliesTo: (values) => 'username' in values },
  },
  webhook: { url: { question: 'URL', secret: 'line' } },
};

const WAYS_IN = `How will applications find a working machine?
  1  A virtual IP. It needs a free address in the machines' subnet, and does not work in most clouds
  2  A load balancer that you provide
  3  A small proxy on each application's machine. It works in any network
Choose 1, 2 or 3`;

const MACHINES = 'The database machines, usually three, on one line and as SSH reaches them ([USER@]HOST)';

const OPERATORS = `The firewall will admit only the machines, your applications and your operators. SSH stays open to all,
and kornakctl and the dashboard work through it. To go without the firewall, answer off.
Addresses or networks of operators and monitoring that need direct access`;

const WINDOW = `In a maintenance window, the database machines install their updates and reboot by themselves, one at a time.
Its start, such as Wednesday 05:00`;

export const TOPICS: readonly Topic[] = [
  { title: "the cluster's name", flags: ['name'], sections: clusterName },
  { title: 'the machines', flags: ['node', 'etcdHost'], sections: machines },
  { title: 'the SSH account', flags: ['sshUser'], sections: sshAccount },
  { title: 'the way in', flags: ['virtualIp', 'loadBalancer'], sections: wayIn },
  { title: "the clients' networks", flags: ['clients'], sections: clients },
  { title: 'the firewall', flags: ['admins', 'publicPorts'], sections: firewall },
  { title: 'the backup repository', flags: ['backup'], sections: backup },
  { title: 'the alert channel', flags: ['alert'], sections: alerts },
  { title: 'the maintenance window', flags: ['maintenanceWindow'], sections: maintenanceWindow },
  { title: 'the pause tolerance', flags: ['pauseTolerance'], sections: pauseTolerance },
];

function required(answer: string, what: string): string {
  if (answer === '') throw new InvalidValue(`${what} is required`);
  return answer;
}

async function clusterName({ flags, ask }: Interview): Promise<JsonRecord> {
  return { cluster: flags.name ?? (await ask('Name of the cluster', 'my-cluster')) };
}

async function machines(interview: Interview): Promise<JsonRecord> {
  const { flags, ask, pathInFile } = interview;
  const databases = parseMachines(flags.node?.join(' ') ?? (await ask(MACHINES)), 'pg');
  if (databases.machines.length === 0) throw new InvalidValue('a machine is required');
  const isPair = databases.machines.length === 2;
  const third = flags.etcdHost ?? (isPair ? await ask('Two machines cannot form a majority. A third, for etcd') : '');
  const others = parseMachines(
    isPair ? required(third, 'with two nodes, a third machine (--etcd-host)') : third,
    'etcd',
  );
  const ssh = sshSection(
    [...databases.ssh, ...others.ssh].map(([key, value]) => [
      key,
      value && key.endsWith('_file') ? pathInFile(value) : value,
    ]),
  );
  const all = [...databases.machines, ...others.machines];
  for (const key of ['name', 'host'] as const)
    if (new Set(all.map((each) => each[key])).size < all.length)
      throw new InvalidValue(`two machines have the same ${key}`);
  const entries: (readonly [string, unknown])[] = [];
  for (const machine of all) entries.push([machine.name, await hostEntry(machine, interview)]);
  return {
    nodes: Object.fromEntries(entries.slice(0, databases.machines.length)),
    ...(others.machines.length > 0 && { etcd: { hosts: Object.fromEntries(entries) } }),
    ...(Object.keys(ssh).length > 0 && { ssh }),
  };
}

function isPrivate(address: string): boolean {
  return defaultClients([address]).length > 0 || /^f[cd]\w\w:/i.test(address);
}

/** Asks for the private address of a machine that SSH reaches by a name or by a public address. */
async function hostEntry({ host, address: given }: GivenMachine, { flags, ask, note }: Interview): Promise<unknown> {
  const own = isIP(host) === 0 ? '' : host;
  const isSettled = own !== '' && (flags.node !== undefined || isPrivate(own));
  const question = `  Private IP address of ${host}, at which the other machines reach it`;
  const address = given ?? (isSettled ? own : withoutPrefixLength(await ask(question, own)));
  if (isIP(address) === 0)
    throw new InvalidValue(
      `${host} needs the IP address at which the other machines reach it, as in ${host}/10.0.0.11`,
    );
  if (given === undefined && address === host && !isPrivate(host))
    note(`  The cluster's own traffic will use ${host}. To use a private network instead, give ${host}/PRIVATE_IP.`);
  return address === host ? address : { address, ssh_host: host };
}

async function sshAccount({ flags, file, ask }: Interview): Promise<JsonRecord> {
  const { user: given } = decodeClusterMap(file).ssh;
  const user =
    flags.sshUser ?? given ?? (await ask("SSH account on them, root or one with sudo (empty for ssh's default)"));
  const account = sshSection([given, user].map((each) => ['user', each]));
  return user === '' ? {} : { ssh: { ...account, ...(isRecord(file['ssh']) && file['ssh']) } };
}

function loadBalancer(answer: string): JsonRecord {
  return { proxy: { load_balancer: required(answer, 'a name').replaceAll(/^(https?|tcp):\/\/|\/$/g, '') } };
}

async function wayIn({ flags, ask }: Interview): Promise<JsonRecord> {
  if (flags.virtualIp !== undefined) return { proxy: { virtual_ip: required(flags.virtualIp, 'an address') } };
  if (flags.loadBalancer !== undefined) return loadBalancer(flags.loadBalancer);
  const choice = flags.localProxy === true ? '3' : await ask(WAYS_IN, '3');
  if (choice === '1') return { proxy: { virtual_ip: required(await ask('  Virtual IP'), 'an address') } };
  if (choice === '2') return loadBalancer(await ask('  Its DNS name or address'));
  if (choice !== '3') throw new InvalidValue('must be 1, 2 or 3');
  return {};
}

async function clients({ flags, file, ask }: Interview): Promise<JsonRecord> {
  const spec = decodeClusterMap(file);
  const who = spec.proxy.loadBalancer === undefined ? 'applications' : 'applications and the load balancer';
  const question = `Addresses or networks that ${who} connect from`;
  const networks = wordsOf(flags.clients?.join() ?? (await ask(question, spec.clients.join(' '))));
  required(networks.join(), 'an address or a network (--clients)');
  return { allowed_clients: networks };
}

async function firewall({ flags, ask }: Interview): Promise<JsonRecord> {
  if (flags.firewall === false) return { firewall: false };
  const listed = (text: string): readonly string[] => (/^(none|no?)$/i.test(text) ? [] : wordsOf(text));
  const admins = flags.admins?.join() ?? (await ask(OPERATORS, 'none'));
  if (admins.toLowerCase() === 'off') return { firewall: false };
  const question = '  TCP ports of other programs on the machines that must stay public, such as 443';
  const ports = listed(flags.publicPorts?.join() ?? (await ask(question, 'none')));
  return { firewall: { admins: listed(admins), public_ports: ports.map((port) => Number(port) || port) } };
}

async function backup(interview: Interview): Promise<JsonRecord> {
  const choices =
    'the absolute path of a shared directory, an address such as s3://BUCKET/PREFIX, or s3, azure, gcs, sftp, none';
  const answer = interview.flags.backup ?? (await interview.ask(`Backup repository (${choices})`));
  const repository = answer.startsWith('/') ? { path: answer } : await typed(answer, REPOSITORIES, choices, interview);
  return repository === undefined ? {} : { backup: { repository, passphrase: { secret: PASSPHRASE } } };
}

async function alerts(interview: Interview): Promise<JsonRecord> {
  const choices = 'one of the words slack, telegram, smtp, webhook, none';
  const answer = interview.flags.alert ?? (await interview.ask(`Alert channel (${choices})`));
  const channel = await typed(answer, CHANNELS, choices, interview);
  return channel === undefined ? {} : { alerts: { channels: [channel] } };
}

/** A single node is not asked, because no other could take over during its update. */
async function maintenanceWindow({ flags, file, ask, note }: Interview): Promise<JsonRecord> {
  const isSingle = hostsWith('database', decodeClusterMap(file).hosts).length === 1;
  const answer = flags.maintenanceWindow ?? (isSingle ? 'off' : await ask(WINDOW, 'off'));
  const [, start = answer, zone] = /^(.*:\d\d)\s+(?![ap]m$)(\S+)$/i.exec(answer) ?? [];
  if (/^n(one)?$/i.test(start) || parseWindowStart(start) === undefined) return {};
  const { timeZone: local } = Intl.DateTimeFormat().resolvedOptions();
  const timeZone = zone ?? (flags.maintenanceWindow === undefined ? await ask('  Time zone', local) : 'UTC');
  for (const text of windowNotes(file)) note(`  ${text}`);
  return { updates: { window: start, time_zone: timeZone || 'UTC' } };
}

function* windowNotes(file: JsonRecord): Generator<string> {
  if ('backup' in file)
    yield 'No update starts during a backup. Backups begin at 01:00 UTC, with a full one on Sunday, so leave time for them.';
  if ('etcd' in file) yield 'The window skips a machine that runs only etcd. Update it with "kornakctl setup update".';
}

function pauseTolerance({ flags }: Interview): Promise<JsonRecord> {
  return Promise.resolve(flags.pauseTolerance === undefined ? {} : { pause_tolerance: flags.pauseTolerance });
}

/** Reads a type or a repository's address, followed by `[,KEY=VALUE]...`. Undefined for `none`. */
async function typed(text: string, types: Types, choices: string, interview: Interview) {
  const [word = '', ...pairs] = text.split(/,\s*(?=\w+=)/);
  const location = types === REPOSITORIES ? parseLocation(word) : undefined;
  const { type, keys } = location ?? { type: word.toLowerCase(), keys: {} };
  if (type === 'none') return undefined;
  const fields = Object.hasOwn(types, type) ? types[type] : undefined;
  if (fields === undefined) throw new InvalidValue(`must be ${choices}`);
  const values = understood(keys, word, interview);
  for (const [key = '', value = ''] of pairs.map((pair) => pair.split(/=(.*)/s, 2))) {
    if (fields[key]?.secret !== undefined)
      throw new InvalidValue(`${key} is a secret; leave it out, and init asks for it or names its file`);
    Object.assign(values, understood(keysOfAnswer(type, key, value, values['bucket']), value, interview));
  }
  return { [type]: await withMissingKeys(values, type, fields, interview) };
}

async function withMissingKeys(
  given: Values,
  type: string,
  fields: Types[string],
  interview: Interview,
): Promise<Values> {
  const values = { ...given };
  for (const [key, field] of Object.entries(fields)) {
    if (key in values || field.appliesTo?.(values) === false) continue;
    const question = `  ${field.question}`;
    if (field.secret === undefined) {
      const answer = await interview.ask(question, field.fallback ?? field.suggest?.(values));
      if (field.fallback === undefined) required(answer, key);
      Object.assign(values, understood(keysOfAnswer(type, key, answer, values['bucket']), answer, interview));
    } else {
      const secret = `${type}-${key.replace('_', '-')}`;
      await interview.askSecret(secret, question, field.secret === 'file');
      values[key] = { secret };
    }
  }
  return values;
}

/** Drops the empty keys, and shows the others unless they only repeat the answer. */
function understood(keys: Location['keys'], answer: string, { note }: Interview): Values {
  const entries = Object.entries(keys).flatMap(([key, value]) => (value ? [[key, value] as const] : []));
  if (entries.some(([, value]) => value !== answer))
    note(`  Using ${entries.map((entry) => entry.join(' ')).join(', ')}`);
  return Object.fromEntries(entries);
}
