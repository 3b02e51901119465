// What `kornakctl setup init` asks, and the sections of the cluster file that the answers become.
import { isIP } from 'node:net';
import { isRecord, type JsonRecord } from '../core/basics/json-record.ts';
import { InvalidValue } from '../config/settings/declaration.ts';
import { hostsWith } from './cluster-file/cluster-spec.ts';
import { decodeClusterMap, defaultClients } from './cluster-file/read-cluster-file.ts';
import { parseWindowStart } from './cluster-file/updates-section.ts';
import { aptSource } from './init-apt.ts';
import { alerts, backup } from './init-destinations.ts';
import { type Interview, required, type Topic } from './init-interview.ts';
import {
  type GivenMachine,
  isNameOrAddress,
  parseMachines,
  sshSection,
  withoutPrefixLength,
  wordsOf,
} from './init-machines.ts';
import { moveIn } from './init-move-in.ts';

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
  { title: 'the database to import', flags: ['moveIn'], sections: moveIn },
  { title: 'the source of the packages', flags: [], sections: aptSource },
];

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
  if (/^(2(2[4-9]|3\d|55)\.|f(e80|f\w\w):)/i.test(address))
    throw new InvalidValue(`${address} is a netmask, a link-local or a multicast address; give the machine's own`);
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
  // Amazon's console puts the record's type after the name.
  const name = required(answer, 'a name').replaceAll(/^(https?|tcp):\/\/|[./]$|\s*\(A+ Record\)$/gi, '');
  if (!isNameOrAddress(name)) throw new InvalidValue('give its DNS name or IP address, without a port');
  return { proxy: { load_balancer: name } };
}

function virtualIp(answer: string): JsonRecord {
  if (/\.0\/(8|16|24)$/.test(answer)) throw new InvalidValue('that is a network; give one free address in it');
  return { proxy: { virtual_ip: withoutPrefixLength(required(answer, 'an address')) } };
}

async function wayIn({ flags, ask }: Interview): Promise<JsonRecord> {
  if (flags.virtualIp !== undefined) return virtualIp(flags.virtualIp);
  if (flags.loadBalancer !== undefined) return loadBalancer(flags.loadBalancer);
  const choice = flags.localProxy === true ? '3' : await ask(WAYS_IN, '3');
  if (choice === '1') return virtualIp(await ask('  Virtual IP'));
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
  return { allowed_clients: networks.map(checkedNetwork) };
}

/** Without its prefix length, a network would count as one address, and admit nobody. */
function checkedNetwork(text: string): string {
  if (!/^(\d+\.\d+\.0\.0|[\da-f:]*::)$/i.test(text)) return text;
  throw new InvalidValue(`${text} needs its prefix length, as in 10.1.0.0/16`);
}

async function firewall({ flags, ask }: Interview): Promise<JsonRecord> {
  if (flags.firewall === false) return { firewall: false };
  const listed = (text: string): readonly string[] => (/^(none|no?)$/i.test(text) ? [] : wordsOf(text));
  const admins = flags.admins?.join() ?? (await ask(OPERATORS, 'none'));
  if (admins.toLowerCase() === 'off') return { firewall: false };
  const question = '  TCP ports of other programs on the machines that must stay public, such as 443';
  const ports = listed(flags.publicPorts?.join() ?? (await ask(question, 'none')));
  return {
    firewall: { admins: listed(admins).map(checkedNetwork), public_ports: ports.map((port) => Number(port) || port) },
  };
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
