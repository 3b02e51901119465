#!/bin/bash
# Prints all packages, those that apt would upgrade, and the ones that each service has loaded. It changes nothing.
# Usage: machine.sh REBOOT_MARKER...
source ../remote/sections.sh
section reboot
ls "$@"
section installed
dpkg-query -W -f '${Package} ${Version} ${db:Status-Want} ${db:Status-Status}\n'
section error
simulate() { apt-get --simulate --with-new-pkgs --no-install-recommends "$@" upgrade 2>&1; }
if ! upgrade=$(simulate); then
  { grep -m 3 '^ [^ ]* : ' <<<"$upgrade"; tail -n 1 <<<"$upgrade"; } | tr -s '\n ' ' '
  # An interrupted installation can leave dependencies unmet, and then this lists the packages that it did not reach.
  upgrade=$(simulate --fix-broken)
fi
section upgrade
echo "$upgrade"
section policy
# The indented lists also name the packages that apt keeps back.
awk '$1 == "Inst" {print $2} /^  [a-z0-9][-a-z0-9+.: ]*$/' <<<"$upgrade" | xargs apt-cache policy base-files libc6

section free
df -B1 --output=avail /usr /var/cache | tail -n +2
section boot
df -B1 --output=avail /boot | tail -n 1
stat -c %s "/boot/vmlinuz-$(uname -r)" "/boot/initrd.img-$(uname -r)"

# UNIT PATH [(deleted)]. HAProxy's old workers end by themselves, so only its master counts.
section loaded
loaded=$(grep -soE '(system\.slice/.*\.service|:/init\.scope)' /proc/[0-9]*/cgroup |
  awk -F / -v master="$(systemctl show --property=MainPID --value kornak-haproxy.service)" '
    !seen[$3]++ && ($NF != "kornak-haproxy.service" || $3 == master) {print $3, $NF}' |
  while read -r pid unit; do
    echo "unit $unit"
    grep -sE '^[^ ]+ ..x.* /(usr|lib|bin|sbin)' "/proc/$pid/maps"
  done | awk '$1 == "unit" {unit = $2; next} !seen[unit, $6, $7]++ {print unit, $6, $7}')
echo "$loaded"
# dpkg may know a file in /usr/lib by its path in /lib.
section owners
awk 'NF {print $2; if (sub("^/usr", "", $2)) print $2}' <<<"$loaded" | sort -u | xargs -r -d '\n' dpkg-query --search
exit 0
