// Boots a cloud machine as a QEMU guest, with Debian's kernel, an ext4 disk and 1 GB of memory. It is emulated, and slow.
import { join } from 'node:path';
import { cached } from '../debian/cache.ts';
import { UNPACK_KERNEL_PACKAGES } from '../hardware/guest.ts';

const INIT = `#!/busybox sh
for file in /modules/*; do /busybox insmod $file; done
/busybox mount -t devtmpfs dev /dev
/busybox mount -t ext4 /dev/vda /root
exec /busybox switch_root /root /sbin/init`;

/** The initrd has only the modules for the root disk, numbered in the order in which they must be loaded. */
const BUILD_KERNEL = String.raw`${UNPACK_KERNEL_PACKAGES}
release=$(ls root/lib/modules)
rm -r root/lib/modules/*/kernel/{sound,drivers/{gpu,infiniband,media,scsi,net/{ethernet,wireless}}}
mkdir -p result/{boot,usr} initrd/{modules,dev,root}
mv root/lib result/usr; mv root/boot/vmlinuz-* result/boot/vmlinuz; mv root/bin/busybox initrd
mkdir work merged
mount -t overlay -o "lowerdir=$base,upperdir=result,workdir=work" overlay merged
chroot merged /usr/sbin/depmod "$release"
number=10
for file in $(chroot merged /usr/sbin/modprobe -aD -S "$release" virtio_pci virtio_blk virtio_net 9pnet_virtio 9p ext4 | awk '/^insmod/ && !seen[$2]++ {print $2}'); do
  cp "merged$file" "initrd/modules/$((number++)).ko"
done
echo "$init" > initrd/init; chmod 755 initrd/init
(cd initrd; find . | cpio --create --format=newc --quiet) > merged/boot/initrd`;

/**
 * Runs beside the provisioned ./root, with systemd-nspawn's `--bind` options as arguments. A bound directory becomes a 9p
 * share, and a bound file is copied. Fixed addresses (norandmaps) let QEMU reuse code that it has translated before.
 */
export const START_QEMU = String.raw`options=() tag=0
for bind; do
  IFS='=:' read -r option source target <<< "$bind"
  [ -n "$target" ] || target=$source
  if [ -f "$source" ]; then install -D "$source" "root$target"; continue; fi
  if [ "$option" = --bind ]; then readonly=off cache=none; else readonly=on cache=loose; fi
  options+=(-virtfs "local,path=$source,mount_tag=share$((++tag)),security_model=passthrough,readonly=$readonly")
  echo "share$tag $target 9p trans=virtio,msize=262144,cache=$cache 0 0" >> root/etc/fstab
done
for unit in serial-getty@ttyS0 getty-static ldconfig e2scrub_reap; do ln -sf /dev/null root/etc/systemd/system/$unit.service; done
mkdir -p root/etc/systemd/system/service.d
printf '[Service]\nTimeoutStartSec=10min\n' > root/etc/systemd/system/service.d/emulation.conf
[ -e disk.raw ] || mke2fs -q -t ext4 -d root disk.raw 8G
for n in 0 1; do
  ip link add br$n up type bridge; ip tuntap add tap$n mode tap
  for link in eth$n tap$n; do ip link set $link master br$n up; done
  options+=(-netdev tap,id=net$n,ifname=tap$n,script=no,downscript=no -device virtio-net,netdev=net$n,romfile=)
done
ip address add 10.0.0.250/24 dev br0
exec qemu-system-x86_64 -accel tcg -cpu Nehalem -smp 2 -m 1G -nodefaults -display none -no-reboot -serial stdio \
  -device virtio-rng -drive file=disk.raw,format=raw,if=virtio -kernel root/boot/vmlinuz -initrd root/boot/initrd \
  -append 'console=ttyS0 quiet net.ifnames=0 no_timer_check mitigations=off norandmaps init_on_alloc=0 cryptomgr.notests' \
  "${'$'}{options[@]}"`;

/** Puts a layer with the kernel on top. It is that of this computer's Debian release. */
export async function withKernelLayer(layers: readonly string[]): Promise<readonly string[]> {
  return [await cached('machine-kernel', BUILD_KERNEL, { base: layers.at(-1) ?? '', init: INIT }), ...layers];
}

/** The command that logs in as root, from the guest's network namespace. `dir` has the SSH keys. */
export function guestLogin(address: string, dir: string): readonly string[] {
  const options = [
    'BatchMode=yes',
    'ConnectTimeout=30',
    'KexAlgorithms=curve25519-sha256',
    'ControlMaster=auto',
    'ControlPersist=yes',
    `ControlPath=${join(dir, 'guest.sock')}`,
    `UserKnownHostsFile=${join(dir, 'known_hosts')}`,
    'StrictHostKeyChecking=accept-new',
  ];
  return [
    'ssh',
    '-qT',
    '-F',
    'none',
    '-i',
    join(dir, 'user_key'),
    ...options.map((option) => `-o${option}`),
    `root@${address}`,
  ];
}
