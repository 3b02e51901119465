// Bare Debian machines for the installer. Each has its own network, mounts, processes and host name, and runs sshd. Their
// network has no route out, and all that they write goes to overlays in the workspace.
import { existsSync, readFileSync } from 'node:fs';
import { mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { Workspace } from '../cluster/workspace.ts';
import { type NamespaceHost, namespacesMissing, Network } from '../network/namespaces.ts';
import { PACKAGE_ROOT } from '../../src/local/paths.ts';
import { launch } from '../../src/local/process/launch.ts';
import { run, runChecked, type RunResult } from '../../src/local/process/run.ts';
import { until } from '../../src/local/wait.ts';
import { BOOT_SCRIPT } from './boot-script.ts';
import { buildLabPackage } from './lab-package.ts';

const PROGRAMS = [
  '/usr/sbin/sshd',
  '/usr/bin/ssh',
  '/usr/bin/sudo',
  '/usr/bin/etcdctl',
  '/usr/sbin/haproxy',
  '/usr/sbin/pgbouncer',
  '/usr/bin/pgbackrest',
  '/usr/sbin/nft',
];

/** Returns why machines cannot be created here, or undefined if they can. */
export function machinesMissing(): string | undefined {
  const missing = PROGRAMS.filter((program) => !existsSync(program));
  if (missing.length > 0) return `not installed: ${missing.join(', ')}`;
  if (!readFileSync('/proc/filesystems', 'utf8').includes('overlay')) return 'the kernel has no overlay file system';
  return namespacesMissing();
}

export class Machine {
  readonly host: NamespaceHost;
  /** A command prefix that runs a program on this machine as root. */
  readonly enter: readonly string[];

  constructor(host: NamespaceHost, holderPid: number) {
    const namespaces = `/proc/${holderPid}/ns`;
    const shared = ['net', 'uts', 'ipc'].map((kind) => `--${kind}=${namespaces}/${kind}`);
    const own = [`--mount=${namespaces}/mnt`, `--pid=${namespaces}/pid_for_children`];
    this.host = host;
    this.enter = ['nsenter', ...shared, ...own, 'env', '-i', 'HOME=/root', 'PATH=/usr/sbin:/usr/bin:/sbin:/bin'];
  }

  /** Runs a script as root. A failure is reported in `code`. */
  try(script: string, input = '', onStderr?: (text: string) => void): Promise<RunResult> {
    return run([...this.enter, 'bash', '-c', `cd; ${script}`], { input, onStderr, timeoutMs: 600_000 });
  }

  /** Like `try`, but a failure rejects. Returns the standard output. */
  async run(script: string, input = ''): Promise<string> {
    const { code, stdout, stderr } = await this.try(`set -e; ${script}`, input);
    if (code !== 0)
      throw new Error(`"${script}" exited with code ${code} on ${this.host.address}:\n${stdout}${stderr}`);
    return stdout.trim();
  }

  /** Ends every process at once, like a power failure. */
  powerOff(): Promise<void> {
    return this.host.group.kill();
  }
}

export class MachineRoom {
  readonly #workspace: Workspace;
  readonly #network: Network;
  readonly #machines = new Map<string, Machine>();

  /**
   * The addresses must be in one /24. On every machine, root can log in to all others as `admin`, who may use sudo. The
   * package /run/lab/shared/kornak.deb runs this checkout.
   */
  static async create(addresses: readonly string[]): Promise<MachineRoom> {
    const workspace = await Workspace.create(true);
    const shared = join(workspace.dir, 'shared');
    await mkdir(shared);
    for (const key of ['host_key', 'user_key'])
      await runChecked(['ssh-keygen', '-q', '-t', 'ed25519', '-N', '', '-f', join(shared, key)]);
    await writeFile(join(shared, 'boot.sh'), BOOT_SCRIPT);
    await buildLabPackage(shared);
    const room = new MachineRoom(workspace, await Network.create(workspace.name, addresses));
    await Promise.all(addresses.map((address) => room.reinstall(address)));
    return room;
  }

  private constructor(workspace: Workspace, network: Network) {
    this.#workspace = workspace;
    this.#network = network;
  }

  at(address: string): Machine {
    const machine = this.#machines.get(address);
    if (machine === undefined) throw new Error(`no machine has the address ${address}`);
    return machine;
  }

  /** Boots the machine with empty disks. */
  async reinstall(address: string): Promise<Machine> {
    const host = this.#network.hosts.find((each) => each.address === address);
    if (host === undefined) throw new Error(`the network has no address ${address}`);
    await host.group.kill();
    const disk = join(this.#workspace.dir, `${address}-${Date.now()}`);
    await mkdir(disk);
    const shared = join(this.#workspace.dir, 'shared');
    const isolate = ['unshare', '--mount', '--uts', '--ipc', '--pid', '--fork', '--kill-child', '--mount-proc'];
    const boot = ['bash', join(shared, 'boot.sh'), disk, shared, PACKAGE_ROOT, process.execPath, address];
    const logFile = join(disk, 'boot.log');
    const holder = launch({ command: [...host.launchPrefix, ...isolate, ...boot], logFile, orphanSignal: 'KILL' });
    const log = (): string => readFileSync(logFile, 'utf8');
    await until(`${address} has booted`, () => holder.exitCode !== undefined || log().includes('booted'), 60_000);
    if (holder.exitCode !== undefined) throw new Error(`${address} did not boot: ${log()}`);
    this.#machines.set(address, new Machine(host, holder.id.pid));
    return this.at(address);
  }

  /** The last lines of every service's log, on the machines that are running. */
  async logs(): Promise<string> {
    const read = async ([address, machine]: [string, Machine]): Promise<string> =>
      `${address}:\n${(await machine.try('tail -n 12 /var/log/*.service.log')).stdout}`;
    return (await Promise.all([...this.#machines].map(read))).join('\n');
  }

  setCable(address: string, isPlugged: boolean): Promise<void> {
    return this.#network.setCable(this.at(address).host, isPlugged);
  }

  remove(): Promise<void> {
    return this.#workspace.remove();
  }
}
