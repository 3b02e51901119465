#!/bin/bash
# Cuts this host off, prints the time, and reconnects it when the input ends. `check` only tests that this would work.
# DEVICE_RULES are loaded for each interface on the network of VIRTUAL_IP, with its name in place of DEVICE.
# Usage: isolate.sh cut|check SECONDS RULES [VIRTUAL_IP DEVICE_RULES]
mode=$1 seconds=$2 rules=$3 address=${4-} device_rules=${5-}
delete='add table inet kornak_drill; delete table inet kornak_drill
  add table netdev kornak_drill; delete table netdev kornak_drill'
command -v nft >/dev/null || { echo 'the package nftables is not installed'; exit 1; }

if [ -n "$address" ]; then
  if [[ $address = *:* ]]; then scope='global'; else scope='link'; fi
  for device in $(ip -o route show table all scope $scope to match "$address" |
    sed -n '/ via /d; /^[0-9a-f]*[.:]/s/.* dev \([^ ]*\).*/\1/p' | sort -u); do
    rules+=$'\n'${device_rules//DEVICE/"$device"}
  done
fi

[ "$mode" = cut ] || exec nft --check "$delete; $rules"
trap 'nft "$delete"' EXIT
nft "$delete; $rules"
echo "caused $EPOCHREALTIME"
read -r -t "$seconds" || :
