// A virtual machine with its own kernel, for faults that reset a computer. QEMU emulates it, so it needs no KVM and is slow.
// It has no network and no disk. It sees this computer's /usr, Node.js and the built checkout, all read-only.
import { type ChildProcessWithoutNullStreams, spawn } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { createInterface } from 'node:readline';
import { PACKAGE_ROOT } from '../../src/local/paths.ts';
import { programsMissing } from '../process/programs-missing.ts';
import { runChecked } from '../../src/local/process/run.ts';
import { until } from '../../src/local/wait.ts';
import { cached } from '../debian/cache.ts';

const ANSWER_MS = 240_000;

/** Unpacks Debian's kernel and BusyBox into ./root. */
export const UNPACK_KERNEL_PACKAGES = String.raw`image=$(apt-cache show --no-all-versions linux-image-amd64 | sed -n 's/^Depends:.*\(linux-image-[^ ,]*\).*/\1/p')
apt-get -qq -o APT::Sandbox::User=root download busybox-static "$image"
for file in *.deb; do dpkg-deb --extract "$file" root; done`;

/** Numbers the modules in the order in which they must be loaded. */
const UNPACK_KERNEL = String.raw`${UNPACK_KERNEL_PACKAGES}
cp root/boot/vmlinuz-* result/kernel
mkdir -p result/root/modules
cp "$(find root -type f -path '*/bin/busybox')" result/root
number=10
add() {
  local file=$(find root -name "$1.ko*") needed
  [ -n "$file" ] && [ ! -e "$1.ko" ] || return 0
  xz -dcf "$file" > "$1.ko"
  for needed in $(tr '\0' '\n' < "$1.ko" | sed -n 's/^depends=//p' | tr , ' '); do add "$needed"; done
  cp "$1.ko" "result/root/modules/$((number++)).ko"
}
for name in virtio_pci 9pnet_virtio 9p softdog; do add $name; done`;

/** Without src/, the launchers skip their check for a stale build, which is slow here. */
const SHARES = {
  usr: '/usr',
  node: dirname(dirname(process.execPath)),
  ...Object.fromEntries(['bin', 'dist', 'node_modules'].map((name) => [`kornak/${name}`, join(PACKAGE_ROOT, name)])),
};

/** Process 1. It reads one script per line from the second serial port, and answers with the exit code and the output. */
const INIT = String.raw`#!/busybox sh
set -e
for file in /modules/*; do /busybox insmod $file; done
for dir in ${Object.keys(SHARES).join(' ')}; do
  /busybox mkdir -p /$dir; /busybox mount -t 9p -o ro,trans=virtio,cache=loose,msize=262144 $(/busybox basename $dir) /$dir
done
export PATH=/kornak/bin:/node/bin:/usr/bin:/usr/sbin HOME=/tmp LANG=C.UTF-8
/busybox mount -t proc proc /proc; mount -t sysfs sys /sys; mount -t devtmpfs dev /dev
mkdir -m 1777 /dev/shm /tmp; ip link set lo up
exec <> /dev/ttyS1 >&0; stty raw -echo; set +e
echo 0
while read -r line; do
  /usr/bin/sh -ec "$(echo "$line" | base64 -d)" < /dev/null > /output 2>&1
  echo "$? $(base64 < /output | tr -d '\n')"
done`;

const PACK = `umask 022; mkdir -p "$0"/root/{etc,proc,sys,dev}; cd "$0/root"
cp -r "$1"/root/* .; cp /etc/passwd /etc/group etc; echo '127.0.0.1 localhost' > etc/hosts
install -D -m 644 "$2/package.json" kornak/package.json
ln -s usr/{bin,sbin,lib,lib64} .
cat > init; chmod 755 . init
find . | cpio --create --format=newc --quiet > ../initrd`;

/** Returns why no guest can run here, or undefined if one can. */
export function guestMissing(): string | undefined {
  if (process.getuid?.() !== 0 || process.arch !== 'x64') return 'a guest needs root on amd64';
  return programsMissing('qemu-system-x86_64', 'cpio', 'xz', 'apt-get');
}

export class Guest {
  readonly #qemu: ChildProcessWithoutNullStreams;
  readonly #consoleFile: string;
  readonly #answers: string[] = [];

  /** `dir` gets the guest's files. What is in its folder `root` appears in the guest's root directory. */
  static async boot(dir: string): Promise<Guest> {
    const image = await cached('guest-kernel', UNPACK_KERNEL, {});
    await runChecked(['bash', '--norc', '-euo', 'pipefail', '-c', PACK, dir, image, PACKAGE_ROOT], { input: INIT });
    const guest = new Guest(dir, image);
    try {
      await guest.#answer('the boot');
      return guest;
    } catch (error) {
      guest.cut();
      throw error;
    }
  }

  private constructor(dir: string, image: string) {
    this.#consoleFile = join(dir, 'console.log');
    const qemu = 'qemu-system-x86_64 -accel tcg -cpu Nehalem -m 2G -nodefaults -nic none -display none -no-reboot';
    // Fixed addresses let QEMU reuse the code that it has translated for an earlier process.
    const boot = [
      '-kernel',
      join(image, 'kernel'),
      '-initrd',
      join(dir, 'initrd'),
      '-append',
      'console=ttyS0 quiet panic=-1 no_timer_check mitigations=off norandmaps init_on_alloc=0 cryptomgr.notests',
    ];
    const ports = ['-serial', `file:${this.#consoleFile}`, '-serial', 'stdio'];
    const shares = Object.entries(SHARES).flatMap(([place, path]) => [
      '-virtfs',
      `local,path=${path},mount_tag=${basename(place)},security_model=none,readonly=on`,
    ]);
    this.#qemu = spawn('setpriv', ['--pdeathsig=KILL', ...qemu.split(' '), ...boot, ...ports, ...shares]);
    this.#qemu.stderr.pipe(process.stderr);
    // Waiting for the answer reports a guest that is off.
    this.#qemu.stdin.on('error', () => undefined);
    createInterface(this.#qemu.stdout).on('line', (line) => this.#answers.push(line));
  }

  /** A guest stays off after a reset. */
  get isOn(): boolean {
    return this.#qemu.exitCode === null && this.#qemu.signalCode === null;
  }

  get kernelLog(): string {
    return readFileSync(this.#consoleFile, 'utf8');
  }

  /** Runs one shell script at a time as root, and returns its output. A failure rejects. */
  run(script: string): Promise<string> {
    this.#qemu.stdin.write(`${Buffer.from(script).toString('base64')}\n`);
    return this.#answer(script);
  }

  cut(): void {
    this.#qemu.kill('SIGKILL');
  }

  async #answer(what: string): Promise<string> {
    await until(`the guest finishes ${what}`, () => this.#answers.length > 0 || !this.isOn, ANSWER_MS);
    const [code, encoded = ''] = this.#answers.shift()?.split(' ') ?? [];
    const output = Buffer.from(encoded, 'base64').toString().trim();
    if (code !== '0') throw new Error(`${what} failed in the guest:\n${output}\n${this.kernelLog}`);
    return output;
  }
}
