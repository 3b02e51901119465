#!/bin/bash
# Stops the member while apt installs another version of the C library, if a collation in use depends on it. New sessions of
# a running PostgreSQL would sort with the new locale files, and still report the old version.
# Usage: libc-upgrade.sh before <PACKAGE_FILES | after
set -eu

if [ "$1" = after ]; then
  [ -e "$STOPPED" ] || exit 0
  # Between the two packages, neither version describes the sort order.
  [ "$(dpkg-query -W -f '${db:Status-Status} ${Version}\n' libc6 'locales*' |
    sed -nE '/^(not-installed|config-files)/d; s/-[^- ]*$//p' | sort -u)" = "installed $(getconf GNU_LIBC_VERSION | cut -d' ' -f2)" ] ||
    { echo "$UNIT stays stopped until the C library and its locales are installed." >&2; exit 0; }
  systemctl start --no-block "$UNIT"
  exec rm "$STOPPED"
fi

changed=
while read -r file; do
  [[ ${file##*/} =~ ^(libc6|locales|locales-all)[_.] ]] || continue
  version=$(dpkg-deb --field "$file" Version)
  [ "glibc ${version%-*}" = "$(getconf GNU_LIBC_VERSION)" ] || changed=$version
done
[ -n "$changed" ] || exit 0
timeout 10 grep -qsF '"providers":["c"' "$RECORD" || exit 0
systemctl --quiet is-active "$UNIT" || exit 0
echo "Stopping $UNIT until the C library $changed is installed, because it may sort text differently." >&2
touch "$STOPPED"
systemctl stop "$UNIT"
