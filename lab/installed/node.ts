// A machine made of namespaces, which runs the files and units that `kornakctl setup render` wrote for it.
// It shares the kernel, the clock and the page cache with this computer, so a power cut loses no unsynced write.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, readFileSync } from 'node:fs';
import { type FileHandle, mkdir, open, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { parse } from 'yaml';
import type { NamespaceHost, Network } from '../network/namespaces.ts';
import { PACKAGE_ROOT } from '../../src/local/paths.ts';
import { launch, type Program } from '../../src/local/process/launch.ts';
import { run, runChecked, type RunResult } from '../../src/local/process/run.ts';
import { until } from '../../src/local/wait.ts';
import { shellQuote } from '../../src/system/shell-quote.ts';
import { useAvailablePostgres } from './other-postgres.ts';
import { readUnit, serviceScript } from './units.ts';

/** Where a machine sees the directory with cluster.yml and its secrets. */
export const OPERATOR_DIR = '/run/lab';

const PATH = ['/run/checkout/bin', dirname(process.execPath), process.env['PATH'], '/usr/sbin'].join(':');
const COMMAND_MS = 120_000;
const VOLUME_IMAGE = 'postgresql.img';
/** A file system in this file of a machine holds both PostgreSQL's and etcd's data. */
export const SHARED_VOLUME_IMAGE = 'shared.img';
const VOLUME = '/var/lib/postgresql';
/** The input closes however this process ends. That matters, because a process blocked in a frozen file system cannot be killed. */
const STALL = 'fsfreeze -f /dev/fd/3 || exit; echo stalled; read -t 120; fsfreeze -u /dev/fd/3';

/** Process 1. The arguments are the machine's name, its disk, the workspace and the checkout. */
const INIT = String.raw`umask 022; hostname "$1"; cd "$2"
# This namespace's copies of other tests' mounts would keep their loop devices busy.
awk '$1 ~ "^/dev/loop" && $2 ~ "/kornak-" {print $2}' /proc/mounts | xargs -r umount -l || :
mount -t tmpfs -o mode=755 run /run
mkdir /run/units /run/checkout ${OPERATOR_DIR}
mount --bind "$3" ${OPERATOR_DIR}; mount --bind "$4" /run/checkout
for dir in etc var/lib; do
  mkdir -p $dir work/$dir; mount -t overlay -o "lowerdir=/$dir,upperdir=$dir,workdir=work/$dir" overlay /$dir
done
install -d -o postgres -g postgres postgresql /run/postgresql; mkdir -p log
mount --bind postgresql /var/lib/postgresql; mount --bind log /var/log
if [ -e ${VOLUME_IMAGE} ]; then mount -o loop,noinit_itable ${VOLUME_IMAGE} ${VOLUME}; chown postgres: ${VOLUME}; fi
if [ -e ${SHARED_VOLUME_IMAGE} ]; then
  mkdir -p shared; mount -o loop ${SHARED_VOLUME_IMAGE} shared
  for dir in postgresql kornak-etcd; do mkdir -p shared/$dir /var/lib/$dir; mount --bind shared/$dir /var/lib/$dir; done
  chown postgres: ${VOLUME}
  # The request size and readahead of a typical rented volume.
  (cd /sys/dev/block/$(mountpoint -d shared)/queue; echo 256 > max_sectors_kb; echo 128 > read_ahead_kb)
fi
mount -t tmpfs shm /dev/shm
rm -f /etc/resolv.conf; echo "127.0.0.1 localhost $1" > /etc/hosts
# A new boot reuses no process ID that a lock file may name, because the boot ID cannot change here.
echo $(($5 % 6 * 5000 + 300)) > /proc/sys/kernel/ns_last_pid || :
# Only the rendered network settings, which belong to this namespace.
grep -hs '^net\.ipv4\.' etc/sysctl.d/*kornak.conf | sysctl -q -p -
cp services/* /run/units; cd /
# As under systemd, each service has its own session, and so its own share of the CPU.
for script in /run/units/*.sh; do setsid bash $script & done
touch ${OPERATOR_DIR}/$1.boot$5; wait`;

/** HOST.yml, beside a host's rendered files. */
interface HostIndex {
  readonly files: readonly { readonly path: string; readonly owner: string }[];
  readonly services: readonly string[];
}

export class InstalledNode {
  readonly name: string;
  readonly address: string;
  /** For packet filters and freezing. */
  readonly host: NamespaceHost;
  /** This computer's path to the machine's files: `etc`, `log` and `postgresql`. */
  readonly disk: string;
  readonly #network: Network;
  readonly #dir: string;
  #checkout = PACKAGE_ROOT;
  #running: { readonly program: Program; readonly initPid: number } | undefined;
  #boots = 0;
  #path = PATH;
  /** Keeps the volume mounted after a power cut, so that unmounting it takes no CPU time from the failover. */
  #volume: FileHandle | undefined;

  constructor(name: string, host: NamespaceHost, network: Network, dir: string) {
    this.name = name;
    this.address = host.address;
    this.host = host;
    this.disk = join(dir, 'out', name);
    this.#network = network;
    this.#dir = dir;
  }

  get isOn(): boolean {
    return this.#running !== undefined;
  }

  /** Gives the rendered files their owners, and prepares the services. Programs in `binDir` replace this computer's. */
  async install(checkout: string, binDir?: string): Promise<void> {
    if (binDir !== undefined) this.#path = `${binDir}:${PATH}`;
    this.#checkout = checkout;
    const { files, services } = parse(readFileSync(`${this.disk}.yml`, 'utf8')) as HostIndex;
    await runChecked(['find', this.disk, '-type', 'd', '-exec', 'chmod', '755', '{}', '+']);
    for (const user of new Set(files.map(({ owner }) => owner))) {
      const paths = files.filter(({ owner }) => owner === user).map(({ path }) => join(this.disk, path));
      await runChecked(['chown', `${user}:`, ...paths]);
    }
    // As after `setup apply`, the agent can replace its certificates and passwords.
    await runChecked(['chown', 'postgres:', ...['tls', 'secrets'].map((dir) => join(this.disk, 'etc/kornak', dir))]);
    await useAvailablePostgres(files.map(({ path }) => join(this.disk, path)));
    await mkdir(join(this.disk, 'services'));
    for (const unit of services) {
      const name = unit.replace(/\.service$/, '');
      await writeFile(
        join(this.disk, 'services', `${name}.sh`),
        serviceScript(name, readUnit(this.disk, unit, checkout)),
      );
    }
  }

  /** Gives PostgreSQL an empty block device from the next boot on. Each boot starts with none of it in the page cache. */
  async newVolume(sizeMB: number): Promise<void> {
    await this.releaseVolume();
    const make = 'rm -f "$0"; truncate -s "$1" "$0"; mkfs.ext4 -q -m 0 "$0"';
    await runChecked(['sh', '-ec', make, join(this.disk, VOLUME_IMAGE), `${sizeMB}M`]);
  }

  /** Limits the volume's speed until the next boot. 0 lifts the limit. */
  async limitVolume(mbPerSecond: number): Promise<void> {
    if (this.#volume === undefined) throw new Error(`${this.name} has no volume`);
    await this.host.group.limitDisk(await this.run(`mountpoint -d ${VOLUME}`), mbPerSecond * 1e6);
  }

  /** Every write to the volume waits until the returned function is called, or for two minutes. */
  async stallVolume(): Promise<() => Promise<void>> {
    if (this.#volume === undefined) throw new Error(`${this.name} has no volume`);
    const child = spawn('bash', ['-c', STALL], { stdio: ['pipe', 'pipe', 'inherit', this.#volume.fd], detached: true });
    const exited = once(child, 'exit');
    if ((await child.stdout?.[Symbol.asyncIterator]().next())?.done !== false)
      throw new Error(`cannot stall the volume of ${this.name}`);
    return async () => {
      child.stdin?.end();
      await exited;
    };
  }

  /** Unmounts the volume of a machine that is off. */
  async releaseVolume(): Promise<void> {
    await this.#volume?.close();
    this.#volume = undefined;
  }

  /** Starts the services, and does not wait for them. */
  async boot(): Promise<void> {
    if (this.isOn) return;
    await this.releaseVolume();
    if (this.#boots > 0) await this.#network.reset(this.host);
    this.#boots += 1;
    const logFile = join(this.disk, 'console.log');
    const unshare = ['unshare', '--mount', '--ipc', '--uts', '--pid', '--kill-child', '--mount-proc'];
    const init = ['bash', '--norc', '-euc', INIT, 'init', this.name, this.disk, this.#dir, this.#checkout];
    const command = [...this.host.launchPrefix, ...this.#environment(), ...unshare, ...init, `${this.#boots}`];
    const program = launch({ command, logFile, orphanSignal: 'KILL' });
    const marker = join(this.#dir, `${this.name}.boot${this.#boots}`);
    await until(`${this.name} has booted`, () => program.exitCode !== undefined || existsSync(marker));
    if (program.exitCode !== undefined) throw new Error(`${this.name} did not boot: ${readFileSync(logFile, 'utf8')}`);
    this.#running = { program, initPid: Number(await runChecked(['pgrep', '-P', `${program.id.pid}`])) };
    if ([VOLUME_IMAGE, SHARED_VOLUME_IMAGE].some((image) => existsSync(join(this.disk, image))))
      this.#volume = await open(`/proc/${this.#running.initPid}/root${VOLUME}`);
  }

  /** Cuts the power: every process ends at once, and no peer gets a reset. */
  async cut(): Promise<void> {
    const running = this.#running;
    this.#running = undefined;
    await this.setCable(false);
    await this.host.group.kill();
    await running?.program.ended;
  }

  setCable(isPlugged: boolean): Promise<void> {
    return this.#network.setCable(this.host, isPlugged);
  }

  /** Runs a bash script as root in `OPERATOR_DIR`. A failure is reported in `code`, which is 255 if the machine is off. */
  async try(script: string, input = '', timeoutMs = COMMAND_MS): Promise<RunResult> {
    if (this.#running === undefined) return { code: 255, stdout: '', stderr: `${this.name} is off` };
    return run(this.commandLine(script), { input, timeoutMs });
  }

  /** The program and arguments that run a script on this machine. */
  commandLine(script: string): readonly string[] {
    const enter = ['nsenter', '--mount', '--ipc', '--uts', '--pid', '--net', `--target=${this.#running?.initPid}`];
    return [...enter, ...this.#environment(), 'bash', '--norc', '-c', `cd ${OPERATOR_DIR}; ${script}`];
  }

  /** Like `try`, but a failure rejects. Returns the standard output. */
  async run(script: string, input = '', timeoutMs = COMMAND_MS): Promise<string> {
    const { code, stdout, stderr } = await this.try(`set -e; ${script}`, input, timeoutMs);
    if (code !== 0) throw new Error(`"${script}" exited with code ${code} on ${this.name}:\n${stdout}${stderr}`);
    return stdout.trim();
  }

  /** Runs SQL as the superuser, on this machine's own server. */
  sql(query: string, database = 'shop', timeoutMs = COMMAND_MS): Promise<string> {
    const psql = `psql -XAtq -v ON_ERROR_STOP=1 -d ${shellQuote(database)}`;
    return this.run(`setpriv --reuid=postgres --regid=postgres --init-groups ${psql}`, query, timeoutMs);
  }

  /** Signals the main process of a service, such as `kornak` or `kornak-router`. One that ends is restarted after a second. */
  async signal(service: string, signal: NodeJS.Signals): Promise<void> {
    await this.run(`kill -${signal} $(cat /run/units/${service}.pid)`);
  }

  /** Ends a service until `start` or the next boot. */
  async stop(service: string, signal: NodeJS.Signals = 'SIGTERM'): Promise<void> {
    await this.run(`touch /run/units/${service}.stopped`);
    await this.signal(service, signal);
    await until(`${service} has stopped`, () => this.run(`test ! -e /run/units/${service}.pid`));
  }

  async start(service: string): Promise<void> {
    await this.run(`rm -f /run/units/${service}.stopped`);
  }

  #environment(): readonly string[] {
    return ['env', '-i', 'HOME=/root', 'LANG=C.UTF-8', `PATH=${this.#path}`];
  }
}
