#!/bin/bash
# psql ends when it loses its connection, so the next request starts it again.
trap '' PIPE
mkfifo requests answers
echo 'ok started'
while IFS= read -r line; do
  if [ -z "$running" ]; then
    psql -XAtq -v ON_ERROR_STOP=1 "$(<url)" <requests >answers 2>errors &
    exec 3>requests 4<answers
    running=yes
  fi
  echo "SELECT request(\$line\$$line\$line\$);" >&3
  if IFS= read -r answer <&4; then
    echo "ok $answer"
  else
    exec 3>&- 4<&-
    wait
    running=
    echo "error $(tr '\n' ' ' <errors)"
  fi
done
