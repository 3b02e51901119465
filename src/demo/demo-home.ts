// Prepares the directory for one run: cleans up after an earlier demo, chooses ports and writes the members' files.
import { chmodSync, existsSync, mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { connectionString, passwordFileText } from './connection-string.ts';
import { type DemoRecord, newPasswords } from './demo-record.ts';
import { type Installation, type MemberPlace, memberFileText } from './member-file.ts';
import { abortProcesses, memberProcesses } from '../local/cluster/member-processes.ts';
import type { DemoOptions } from './options.ts';
import { choosePorts, type DemoPorts } from './ports.ts';
import type { ProxyPorts } from '../local/proxy/proxies.ts';
import { identify, signalAll, waitForExit } from '../local/process/processes.ts';
import { findServerOwner, giveTo, requireReachable, type ServerOwner } from '../local/process/postgres-account.ts';
import {
  emptyStateDirectory,
  openStateDirectory,
  removeStateDirectory,
  type StateDirectory,
  writeRecord,
} from './state-directory.ts';
import { hasStatementsLibrary } from './slow-query.ts';
import { binDirToStartWith } from './upgrade.ts';

export interface DemoHome {
  readonly path: string;
  /** The directory stays when the demo ends. */
  readonly kept: boolean;
  /** The directory holds the cluster of an earlier demo. */
  readonly resumed: boolean;
  readonly record: DemoRecord;
  readonly members: readonly MemberPlace[];
  readonly proxyPorts: ProxyPorts;
  /** Connection strings that lead to the primary: through a list of the members, and through PgBouncer. */
  readonly connections: { readonly direct: string; readonly proxied: string };
}

const ETCD_COUNT = 3;
const LEFTOVER_EXIT_MS = 10_000;

export async function prepareHome(options: DemoOptions): Promise<DemoHome> {
  const owner = findServerOwner();
  const directory = openStateDirectory(options.dir);
  try {
    requireReachable(owner, directory.path);
    return await populate(options, directory, owner);
  } catch (error) {
    if (!directory.existed && directory.left === undefined) await removeStateDirectory(directory.path);
    throw error;
  }
}

async function populate(
  options: DemoOptions,
  directory: StateDirectory,
  owner: ServerOwner | undefined,
): Promise<DemoHome> {
  const { path } = directory;
  if (directory.left !== undefined) await stopLeftovers(path, directory.left);
  const resumed = resumable(directory);
  if (directory.left !== undefined && resumed === undefined) emptyStateDirectory(path);
  const memberCount = resumed?.memberCount ?? options.memberCount;
  const { proxies, ...ports } = await choosePorts({ memberCount, etcdCount: ETCD_COUNT, before: resumed?.ports });
  const record = newRecord(options.keep || directory.existed, ports, resumed);
  writeRecord(path, record);
  const members = memberPlaces(path, ports);
  const binDir = resumed === undefined ? await binDirToStartWith(options.script) : undefined;
  const installation = { binDir, hasStatements: await hasStatementsLibrary() };
  for (const member of members) writeMemberFiles(path, { member, owner, record, installation });
  const passwordFile = join(path, 'pgpass');
  const servers = ports.members.map(({ postgres }) => postgres);
  const clientPorts = [...servers, proxies.pgbouncer, proxies.write, proxies.read];
  writePrivate(passwordFile, passwordFileText(clientPorts, record.passwords.superuser));
  const connections = {
    direct: connectionString(servers, passwordFile),
    proxied: connectionString([proxies.pgbouncer], passwordFile),
  };
  return { path, kept: record.kept, resumed: resumed !== undefined, record, members, proxyPorts: proxies, connections };
}

function newRecord(kept: boolean, ports: DemoPorts, resumed: DemoRecord | undefined): DemoRecord {
  return {
    version: 1,
    demo: identify(process.pid),
    started: [],
    kept,
    memberCount: ports.members.length,
    ports,
    passwords: resumed?.passwords ?? newPasswords(),
  };
}

export function configFileOf(path: string, name: string): string {
  return join(path, `${name}.yml`);
}

export function logFileOf(path: string, name: string): string {
  return join(path, `${name}.log`);
}

/** Only a kept cluster is resumed. Leftovers of a killed demo are discarded. */
function resumable({ left }: StateDirectory): DemoRecord | undefined {
  return left?.kept === true ? left : undefined;
}

function memberPlaces(path: string, { members }: DemoPorts): readonly MemberPlace[] {
  return members.map((ports, index) => {
    const name = `node-${index + 1}`;
    return { name, ports, dataDir: join(path, name, 'data') };
  });
}

/** Stops only the processes in that demo's record, and those running in its members' data directories. */
async function stopLeftovers(path: string, { started, ports }: DemoRecord): Promise<void> {
  signalAll(started, 'SIGCONT');
  signalAll(started, 'SIGTERM');
  if (!(await waitForExit(started, LEFTOVER_EXIT_MS))) signalAll(started, 'SIGKILL');
  const places = memberPlaces(path, ports);
  const left = places.map(({ name, dataDir }) => memberProcesses(dataDir, configFileOf(path, name)));
  await Promise.all(left.map(abortProcesses));
}

interface MemberFiles {
  readonly member: MemberPlace;
  readonly owner: ServerOwner | undefined;
  readonly record: DemoRecord;
  readonly installation: Installation;
}

function writeMemberFiles(path: string, { member, owner, record, installation }: MemberFiles): void {
  const dir = join(path, member.name);
  if (!existsSync(dir)) {
    mkdirSync(dir, { mode: 0o700 });
    giveTo(owner, dir);
  }
  writePrivate(configFileOf(path, member.name), memberFileText(member, record.ports, record.passwords, installation));
}

function writePrivate(file: string, text: string): void {
  writeFileSync(file, text, { mode: 0o600 });
  chmodSync(file, 0o600);
}
