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
/** The kernel has NVMe built in, so it needs no initrd. An older CPU model is faster to emulate. */
const MACHINE =
  '-accel tcg,thread=multi -cpu Westmere -smp 2 -m 2048 -display none -nic none -device nvme,serial=disk,drive=disk';
const KERNEL_OPTIONS = [
  'root=/dev/nvme0n1 rootwait rw console=ttyS0 quiet',
  // With random addresses, QEMU would translate a program's code again for every process.
  'norandmaps mitigations=off init_on_alloc=0 apparmor=0 audit=0 tsc=reliable',
  'systemd.default_timeout_start_sec=600 systemd.mask=serial-getty@ttyS0.service systemd.mask=getty.target systemd.mask=timers.target',
].join(' ');

const unitFor = (script: string): string => `[Unit]
After=multi-user.target etcd.service postgresql.service
[Service]
Type=oneshot
ExecStart=/bin/bash /test/${script}
StandardOutput=append:/dev/ttyS1
StandardError=inherit
`;

async function run(timeout: number, program: string, ...args: string[]): Promise<void> {
  await promisify(execFile)(program, args, { timeout, maxBuffer: 1e8 });
}

async function buildBase(): Promise<void> {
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

/**
 * Boots a guest that has `files` in /test and runs the first of them with bash. Returns what that script printed, also if the
 * time ran out.
 */
export async function runGuest(dir: string, files: readonly string[], timeoutMs: number): Promise<string> {
  await buildBase();
  const [root, disk, output] = [join(dir, 'root'), join(dir, 'disk.img'), join(dir, 'scenario.log')];
  // Hard links, so only new files may be written.
  await run(600_000, 'cp', '-al', BASE, root);
  await mkdir(join(root, 'test'));
  for (const file of files) await cp(file, join(root, 'test', basename(file)));
  await rm(join(root, 'etc/hosts'), { force: true });
  await writeFile(join(root, 'etc/hosts'), '127.0.0.1 localhost\n');
  await writeFile(join(root, 'etc/systemd/system/scenario.service'), unitFor(basename(files[0] ?? '')));
  await symlink('../scenario.service', join(root, 'etc/systemd/system/multi-user.target.wants/scenario.service'));
  await run(600_000, 'mke2fs', '-q', '-t', 'ext4', '-d', root, disk, '6G');
  const kernel = (await readdir(join(root, 'boot'))).find((name) => name.startsWith('vmlinuz-')) ?? '';
  const failure = await run(
    timeoutMs,
    'qemu-system-x86_64',
    ...MACHINE.split(' '),
    ...['console.log', 'scenario.log'].flatMap((name) => ['-serial', `file:${join(dir, name)}`]),
    '-kernel',
    join(root, 'boot', kernel),
    '-append',
    KERNEL_OPTIONS,
    '-drive',
    `file=${disk},format=raw,if=none,id=disk,cache=unsafe`,
  ).then(() => '', String);
  const printed = await readFile(output, 'utf8').catch(() => '');
  const boot = printed === '' ? (await readFile(join(dir, 'console.log'), 'utf8').catch(() => '')).slice(-3_000) : '';
  return `${printed}${boot}${failure}`.replaceAll('\r', '');
}

/** The lines `fact NAME=VALUE` in a script's output. */
export function factsIn(output: string): Record<string, string> {
  const lines = [...output.matchAll(/^fact (\w+)=(.*)$/gm)];
  return Object.fromEntries(lines.map(([, name = '', value = '']) => [name, value] as const));
}
