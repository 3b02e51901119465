#!/bin/bash
# Keeps the packages' automatic marks through an update. apt marks each package that it is given as installed by hand, and "apt autoremove"
# would then keep old kernels and libraries forever. The list is on disk, so the next run restores it after a power failure.
# Usage: auto-marks.sh LIST save [PACKAGE...] | LIST restore
list=$1

case $2 in
  save)
    (umask 022 && mkdir -p "$(dirname "$list")")
    automatic=$(apt-mark showauto)
    grep -Fx -f <(printf '%s\n' "${@:3}") <<<"$automatic" >>"$list" || [ $? = 1 ]
    sync "$list" "$(dirname "$list")"
    ;;
  restore)
    [ -e "$list" ] || exit 0
    # A package may have been removed since.
    installed=$(dpkg-query -W -f '${Package}\n')
    { grep -Fx -f "$list" <<<"$installed" || [ $? = 1 ]; } | xargs -r apt-mark auto
    eval "$(apt-config shell marks Dir::State::extended_states/f)"
    [ ! -e "${marks:-}" ] || sync "$marks" "$(dirname "$marks")"
    rm "$list"
    ;;
esac
