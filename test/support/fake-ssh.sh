#!/bin/bash
# Stands in for ssh. Each host is a directory in $HOSTS, and the programs in $HOSTS/bin replace the installed ones.
[[ " $* " != *' -O exit '* ]] || exit 0
echo "$*" >>"$HOSTS/command-lines"
export HOST_DIR=$HOSTS/${*: -2:1}
command=${*: -1}
if [ ! -d "$HOST_DIR" ]; then
  echo 'ssh: No route to host' >&2
  exit 255
fi
[ ! -e "$HOST_DIR/silent" ] || exec sleep 20
echo 'Welcome from the login shell'
moves="s,/etc/kornak,$HOST_DIR,g; s,/run/kornakctl,$HOSTS/run/kornakctl,g; s, PATH=, PATH=$HOSTS/bin:,"
command=$(sed "$moves" <<<"$command")
if [[ $command != *run.sh* ]]; then
  sed "$moves" | sh -c "$command"
  exit
fi
job=$(grep -o "$HOSTS/run/kornakctl[0-9a-f-]*" <<<"$command")
until [ -e "$job/ready" ]; do
  [ $SECONDS -lt 10 ] || exit 255
  sleep 0.01
done
find "$HOSTS/run" -maxdepth 2 -type f -exec sed -i "$moves" {} +
exec sh -c "$command"
