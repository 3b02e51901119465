#!/bin/bash
# Refreshes apt's package lists, and prints the installed and the available versions.
# Usage: packages.sh REBOOT_MARKER [PACKAGE...]
source ../remote/sections.sh
source ../apply/apt-lock.sh
section reboot
ls "$1"
shift
section lists
apt_get -q -o APT::Update::Error-Mode=any update >&2 && echo fresh
[ $# -gt 0 ] || exit 0
section installed
dpkg-query -W -f '${Package} ${Version} ${db:Status-Want} ${db:Status-Status}\n' "$@"
section policy
apt-cache policy "$@" || :
