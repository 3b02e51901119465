/**
 * PID 1 of a machine. Its arguments are the machine's disk, the shared directory, the checkout, Node.js and the address.
 * Nothing is written before the last mount, so the real machine stays as it is.
 */
export const BOOT_SCRIPT = String.raw`set -eu
disk=$1 shared=$2 checkout=$3 node=$4 address=$5

mount -t tmpfs -o mode=755 run "$(mkdir "$disk/run" && echo "$disk/run")"
lab=$disk/run/lab
mkdir -p "$lab/shared" "$lab/kornak"
mount --bind "$shared" "$lab/shared"
for name in bin dist node_modules; do
  mkdir "$lab/kornak/$name"
  mount --bind -o ro "$checkout/$name" "$lab/kornak/$name"
done
cp "$checkout"/*.json "$lab/kornak"
touch "$lab/node"
mount --bind -o ro "$node" "$lab/node"
for name in etc var usr; do
  mkdir "$disk/$name" "$disk/$name.work"
  mount -n -t overlay -o "lowerdir=/$name,upperdir=$disk/$name,workdir=$disk/$name.work" overlay "/$name"
done
mount -n --rbind "$disk/run" /run
for dir in /tmp /dev/shm; do mount -t tmpfs -o mode=1777 tmp $dir; done
for dir in /root /home /etc/ssh /etc/apt /var/log /var/lib/apt/lists; do mount -t tmpfs -o mode=755 empty $dir; done

hostname "host-$(echo "$address" | tr .: --)"
printf '127.0.0.1 localhost\n%s %s\n' "$address" "$(hostname)" > /etc/hosts
: > /etc/resolv.conf
mkdir -p /run/sshd /run/lock /run/systemd/system /root/.ssh /var/log/apt /etc/apt/{apt.conf,preferences,sources.list}.d
install -d -o postgres -g postgres -m 2775 /run/postgresql /var/log/postgresql /var/log/pgbackrest
find /etc/systemd/system -type l ! -name etcd.service ! -name haproxy.service ! -name pgbouncer.service -delete

rm -f /usr/bin/systemctl /usr/bin/journalctl
printf '#!/bin/sh\nexec /run/lab/node /run/lab/kornak/dist/lab/machines/systemctl.js "$@"\n' > /usr/bin/systemctl
cat > /usr/bin/journalctl <<'END'
#!/bin/sh
for arg; do case $arg in --unit=*) tail -n 20 "/var/log/$(echo "$arg" | cut -d= -f2).log" ;; esac; done
END
chmod 755 /usr/bin/systemctl /usr/bin/journalctl

echo 'admin:x:4242:4242::/home:/bin/sh' >> /etc/passwd
echo 'admin:*:20000::::::' >> /etc/shadow
printf 'root ALL=(ALL) ALL\nadmin ALL=(ALL) NOPASSWD: ALL\n' > /etc/sudoers
install -m 600 /run/lab/shared/host_key /etc/ssh/host_key
install -m 644 /run/lab/shared/user_key.pub /etc/ssh/authorized_keys
install -m 600 /run/lab/shared/user_key /root/.ssh/id_ed25519
echo "* $(cat /run/lab/shared/host_key.pub)" > /root/.ssh/known_hosts
printf 'User admin\nKexAlgorithms curve25519-sha256\n' > /root/.ssh/config
printf 'HostKey /etc/ssh/host_key\nAuthorizedKeysFile /etc/ssh/authorized_keys\nPasswordAuthentication no\n' > /etc/ssh/sshd_config
/usr/sbin/sshd -E /var/log/sshd.log

echo booted
# bash reaps orphans while it waits.
while :; do sleep 3600 & wait $! || :; done
`;
