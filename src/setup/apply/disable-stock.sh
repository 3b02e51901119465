#!/bin/bash
# Turns one of Debian's services off, after checking again that it is unused. Its data stays in place.
# Usage: disable-stock.sh UNIT
source ../observe/stock-use.sh
unit=$1 version=${1//[^0-9]/}
config=/etc/postgresql/$version/main

[[ $unit != postgresql@* || -e $config/postgresql.conf ]] || exit 0
use=$(stock_use "$unit")
[ -z "$use" ] || { echo "it is in use: $use" >&2; exit 1; }

if [[ $unit = postgresql@* ]]; then
  [ -e "$config/start.conf" ] || echo manual | runuser -u postgres -- tee "$config/start.conf"
  runuser -u postgres -- sed -i 's/^auto$/manual/' "$config/start.conf"
  systemctl stop "$unit"
  # It may have been started without systemd.
  if pg_ctlcluster "$version" main status; then pg_ctlcluster --skip-systemctl-redirect "$version" main stop; fi
else
  systemctl disable --quiet "$unit"
  systemctl stop "$unit"
fi
systemctl daemon-reload
