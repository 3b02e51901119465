// A Debian 12 guest with real systemd, under QEMU's software emulation. It has no network device.
import { execFile } from 'node:child_process';
import { existsSync } from 'node:fs';
import { cp, mkdir, readdir, readFile, rename, rm, symlink, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { promisify } from 'node:util';

const PACKAGES =
  'systemd,systemd-sysv,udev,dbus,kmod,linux-image-cloud-amd64,postgresql-15,etcd-server,ca-certificates,curl,procps';
/** Building it takes minutes, so it is kept between runs. */
const BASE = join(tmpdir(), 'kornak-guest-v1');
const UNIT = `[Unit]
After=multi-user.target etcd.service postgresql.service
[Service]
Type=oneshot
ExecStart=/bin/bash /test/scenario.sh
ExecStopPost=/bin/systemctl poweroff --force
StandardOutput=append:/dev/ttyS1
StandardError=inherit
`;

async function run(timeout: number, program: string, ...args: string[]): Promise<void> {
  await promisify(execFile)(program, args, { timeout, maxBuffer: 1e8 });
}

export async function buildBase(): Promise<void> {
  if (existsSync(BASE)) return;
  const partial = `${BASE}.partial`;
  await rm(partial, { recursive: true, force: true });
  await run(
    1_800_000,
    'unshare',
    '-m',
    'debootstrap',
    '--variant=minbase',
    `--include=${PACKAGES}`,
    'bookworm',
    partial,
  );
  await rm(join(partial, 'var/cache/apt/archives'), { recursive: true });
  await rename(partial, BASE);
}

/** Boots a guest that has `files` in /test and runs /test/scenario.sh. Returns the script's output. */
export async function runGuest(dir: string, files: readonly string[], timeoutMs: number): Promise<string> {
  await buildBase();
  const [root, disk, output] = [join(dir, 'root'), join(dir, 'disk.img'), join(dir, 'scenario.log')];
  await run(600_000, 'cp', '-a', BASE, root);
  await mkdir(join(root, 'test'));
  for (const file of files) await cp(file, join(root, 'test', basename(file)));
  await writeFile(join(root, 'etc/hosts'), '127.0.0.1 localhost\n');
  await writeFile(join(root, 'etc/systemd/system/scenario.service'), UNIT);
  await symlink('../scenario.service', join(root, 'etc/systemd/system/multi-user.target.wants/scenario.service'));
  await run(600_000, 'mke2fs', '-q', '-t', 'ext4', '-d', root, disk, '3G');
  const boot = await readdir(join(root, 'boot'));
  const bootFile = (prefix: string): string =>
    join(root, 'boot', boot.find((name) => name.startsWith(prefix)) ?? prefix);
  const machine = '-accel tcg,thread=multi -cpu max -smp 2 -m 2048 -display none -nic none -no-reboot'.split(' ');
  await run(
    timeoutMs,
    'qemu-system-x86_64',
    ...machine,
    ...['console.log', 'scenario.log'].flatMap((name) => ['-serial', `file:${join(dir, name)}`]),
    '-kernel',
    bootFile('vmlinuz-'),
    '-initrd',
    bootFile('initrd.img-'),
    '-append',
    'root=/dev/vda rw console=ttyS0 mitigations=off systemd.default_timeout_start_sec=600',
    '-drive',
    `file=${disk},format=raw,if=virtio,cache=unsafe`,
  );
  return (await readFile(output, 'utf8')).replaceAll('\r', '');
}
