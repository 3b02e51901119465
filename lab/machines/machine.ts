// A Debian machine with real systemd: a systemd-nspawn container whose disk is an overlay on a cached image.
// Unless it is a QEMU guest, it shares the kernel, the clock and the page cache with this computer, so a power cut loses no unsynced write.
import { readFileSync } from 'node:fs';
import { mkdir, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { type NamespaceHost, type Network, publicAddressOf } from '../network/namespaces.ts';
import { cgroupRoot } from '../process/process-group.ts';
import { launch, type Program } from '../../src/local/process/launch.ts';
import { run, type RunResult } from '../../src/local/process/run.ts';
import { until } from '../../src/local/wait.ts';
import { shellCommand } from '../../src/system/shell-quote.ts';
import { cloudSeed, WRITE_SEED } from './cloud.ts';
import { guestLogin, START_QEMU } from './qemu.ts';

/** A writable directory that all machines of a room share. */
export const SHARED = '/srv/lab';
/** The image's apt repository. */
export const REPOSITORY = '/srv/debian';

const BOOT_MS = { minimal: 180_000, cloud: 180_000, guest: 600_000 };
const REBOOT_EXIT_CODE = 133;
const ENVIRONMENT = ['HOME=/root', 'LANG=C.UTF-8', 'PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin'];

/** What a hosting provider does to every new disk. */
const PROVISION = String.raw`
tr -d - < /proc/sys/kernel/random/uuid > etc/machine-id
printf 'deb [trusted=yes] file:%s ./\n' ${REPOSITORY} ${SHARED}/packages > etc/apt/sources.list
install -D -m 600 "$keys/user_key" root/.ssh/id_ed25519
echo "* $(cat "$keys/host_key.pub")" > root/.ssh/known_hosts
printf 'User admin\nKexAlgorithms curve25519-sha256\n' > root/.ssh/config
# The machines share one file system, often in memory, so a reserve must not be sized from it.
mkdir -p etc/systemd/system.conf.d
printf '[Manager]\nDefaultEnvironment=KORNAK_DISK_RESERVE=16MB\n' > etc/systemd/system.conf.d/lab.conf
ln -s /dev/null etc/systemd/system/console-getty.service`;

/** For a machine without cloud-init. */
const CONFIGURE = `echo "$name" > etc/hostname
echo "127.0.1.1 $name" >> etc/hosts
: > etc/resolv.conf
echo 'admin:x:4242:100::/home:/bin/sh' >> etc/passwd
echo 'admin:*:20000::::::' >> etc/shadow
echo 'admin ALL=(ALL) NOPASSWD: ALL' > etc/sudoers.d/admin
install -m 600 "$keys/host_key" etc/ssh/ssh_host_ed25519_key
install -m 644 "$keys/user_key.pub" etc/ssh/authorized_keys
echo 'AuthorizedKeysFile /etc/ssh/authorized_keys' > etc/ssh/sshd_config.d/lab.conf
for unit in apt-daily.timer apt-daily-upgrade.timer; do ln -s /dev/null etc/systemd/system/$unit; done`;

/** Puts PostgreSQL's directory on a block device of its own, if `volume_mb` is set. */
const MOUNT_VOLUME = `if [ -n "$volume_mb" ]; then
  home=root/var/lib/postgresql
  [ -e volume.img ] || mkfs.ext4 -q -m 0 -d $home -E "root_owner=$(stat -c %u:%g $home)" volume.img "$volume_mb"M
  mount -o loop,noinit_itable volume.img $home
fi`;

/** With only cgroup v2 in sight, systemd-nspawn creates nothing outside the machine's cgroup. */
const START_CONTAINER = `mount --bind "$cgroups" /sys/fs/cgroup
mkdir -p /run/systemd/nspawn; mount -t tmpfs nspawn /run/systemd/nspawn
exec systemd-nspawn --quiet --boot --register=no --keep-unit --console=read-only --directory=root --machine="$name" \\
  --resolv-conf=off --timezone=off --link-journal=no --capability=CAP_NET_ADMIN --network-namespace-path="/run/netns/$namespace" "$@"`;

/** `minimal` and `cloud` are containers. `guest` is a cloud machine in QEMU. */
export type MachineKind = 'minimal' | 'cloud' | 'guest';

/** The script runs in its own mount namespace. A cloud machine configures its addresses itself. */
function powerOnScript(kind: MachineKind): string {
  return `umask 022; cd "$disk"; mkdir -p upper work root
mount -t overlay -o "lowerdir=$layers,upperdir=upper,workdir=work,redirect_dir=on,xino=on" overlay root
if [ ! -e provisioned ]; then (cd root; ${PROVISION}; ${kind === 'minimal' ? CONFIGURE : WRITE_SEED}); touch provisioned; fi
${MOUNT_VOLUME}
${kind === 'minimal' ? '' : 'for link in eth0 eth1; do ip -n "$namespace" -4 address flush $link; done'}
${kind === 'guest' ? START_QEMU : START_CONTAINER}`;
}

export interface MachineParts {
  readonly name: string;
  readonly kind: MachineKind;
  readonly network: Network;
  readonly host: NamespaceHost;
  /** The room's directory, which has the SSH keys. */
  readonly dir: string;
  /** The image's layers, topmost first. */
  readonly layers: readonly string[];
  /** `--bind` options of systemd-nspawn. */
  readonly binds: readonly string[];
  readonly volumeMB?: number | undefined;
  /** The account that cloud-init creates, if it is not `admin`. */
  readonly user?: string;
}

/** Every distribution's PgBouncer has this known fault. Tests expect a doctor without warnings, so the package poses as a patched one. */
const PATCHED_PGBOUNCER =
  'mkdir -p /usr/share/doc/pgbouncer && echo CVE-2026-145683 | gzip > /usr/share/doc/pgbouncer/changelog.lab.gz';

export class Machine {
  readonly name: string;
  readonly address: string;
  /** The machine has it only in a room with the option `cloud`. */
  readonly publicAddress: string;
  /** For packet filters and freezing. */
  readonly host: NamespaceHost;
  readonly #parts: MachineParts;
  readonly #disk: string;
  #container: Program | undefined;
  #initPid: number | undefined;
  /** The latest boot, or undefined while the machine is off. */
  #booting: Promise<void> | undefined;
  #boots = 0;

  constructor(parts: MachineParts) {
    this.name = parts.name;
    this.address = parts.host.address;
    this.publicAddress = publicAddressOf(this.address);
    this.host = parts.host;
    this.#parts = parts;
    this.#disk = join(parts.dir, 'disks', parts.name);
  }

  get isOn(): boolean {
    return this.#initPid !== undefined;
  }

  /** How many boots have finished, including those that the machine itself asked for. */
  get boots(): number {
    return this.#boots;
  }

  /** Runs a bash script as root in /root. A failure is reported in `code`, which is 255 if the machine is off. */
  async try(script: string, input = '', onStderr?: (text: string) => void): Promise<RunResult> {
    if (this.#initPid === undefined) return { code: 255, stdout: '', stderr: `${this.name} is off` };
    const { kind, host, dir } = this.#parts;
    const shell = ['-i', ...ENVIRONMENT, 'bash', '--norc', '-c', `cd; ${script}`];
    const command =
      kind === 'guest'
        ? [...host.launchPrefix, ...guestLogin(this.address, dir), shellCommand('env', ...shell)]
        : ['nsenter', '--all', `--target=${this.#initPid}`, 'env', ...shell];
    return run(command, { input, onStderr, timeoutMs: 900_000 });
  }

  /** Like `try`, but a failure rejects. Returns the standard output. */
  async run(script: string, input = ''): Promise<string> {
    const { code, stdout, stderr } = await this.try(`set -e; ${script}`, input);
    if (code !== 0) throw new Error(`"${script}" exited with code ${code} on ${this.name}:\n${stdout}${stderr}`);
    return stdout.trim();
  }

  async stop(service: string): Promise<void> {
    await this.run(`systemctl stop ${service}`);
  }

  /** Does not wait until the service is ready. */
  async start(service: string): Promise<void> {
    await this.run(`systemctl start --no-block ${service}`);
  }

  /** Turns the machine on if it is off, and waits for sshd. Other units may still be starting. */
  boot(): Promise<void> {
    this.#booting ??= this.#powerOn();
    return this.#booting;
  }

  async reboot(): Promise<void> {
    const before = this.#booting;
    // The shutdown may kill the command, so its exit code means nothing.
    await this.try('systemctl reboot');
    await until(`${this.name} has shut down`, () => this.#booting !== before, BOOT_MS[this.#parts.kind]);
    await this.boot();
  }

  /** Cuts the power: every process ends at once, and no peer gets a reset. */
  async cut(): Promise<void> {
    await Promise.allSettled([this.#booting]);
    const container = this.#container;
    this.#markOff();
    await this.setCable(false);
    await this.#parts.host.group.kill();
    await container?.ended;
  }

  /** Cuts the power and boots from a new disk. */
  async wipe(): Promise<void> {
    await this.cut();
    await rm(this.#disk, { recursive: true, force: true });
    await this.boot();
  }

  /** A boot plugs the cable in. */
  setCable(isPlugged: boolean): Promise<void> {
    return this.#parts.network.setCable(this.#parts.host, isPlugged);
  }

  async #powerOn(): Promise<void> {
    const { name, kind, network, host, dir, layers, binds, volumeMB = '', user = 'admin' } = this.#parts;
    await network.reset(host);
    const isNew = (await mkdir(this.#disk, { recursive: true })) !== undefined;
    const logFile = join(this.#disk, 'console.log');
    const prefix = kind === 'guest' ? host.launchPrefix : host.group.prefix;
    const seed = cloudSeed(name, [this.address, this.publicAddress], dir, user);
    const container = launch({
      command: [...prefix, 'unshare', '--mount', 'bash', '--norc', '-euc', powerOnScript(kind), 'bash', ...binds],
      env: {
        ...seed,
        name,
        namespace: host.namespace,
        disk: this.#disk,
        keys: dir,
        layers: layers.join(':'),
        volume_mb: String(volumeMB),
        cgroups: cgroupRoot(),
      },
      logFile,
      orphanSignal: 'KILL',
    });
    this.#container = container;
    if (kind === 'guest') this.#initPid = container.id.pid;
    void container.ended.then(() => this.#afterShutdown(container));

    await until(
      `${name} has booted`,
      () => container.exitCode !== undefined || this.#hasBooted(container),
      BOOT_MS[kind],
    );
    if (container.exitCode !== undefined) throw new Error(`${name} did not boot: ${readFileSync(logFile, 'utf8')}`);
    if (isNew && kind === 'minimal') await this.run('apt-get -qq update');
    if (isNew) await this.run(PATCHED_PGBOUNCER);
    this.#boots += 1;
  }

  async #hasBooted(container: Program): Promise<boolean> {
    this.#initPid ??= Number((await run(['pgrep', '-x', '-P', `${container.id.pid}`, 'systemd'])).stdout) || undefined;
    const isReady = 'for unit in ssh systemd-user-sessions; do systemctl --quiet is-active $unit || exit; done';
    return (await this.try(isReady)).code === 0;
  }

  async #afterShutdown(container: Program): Promise<void> {
    if (container !== this.#container) return;
    this.#markOff();
    // QEMU ends in the same way at a reboot and at a shutdown.
    if (container.exitCode === (this.#parts.kind === 'guest' ? 0 : REBOOT_EXIT_CODE)) await this.boot();
  }

  #markOff(): void {
    this.#container = undefined;
    this.#initPid = undefined;
    this.#booting = undefined;
  }
}
