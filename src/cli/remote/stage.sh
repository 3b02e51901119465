#!/bin/bash
# Usage: stage.sh DIR [NAME BASE64]...
# Creates the private directory of one command, with these files in it. The file "ready" comes last.
dir=$1
shift
umask 077
mkdir "$dir"
trap 'rm -rf "$dir"' EXIT
while [ $# -gt 0 ]; do
  [[ $1 != */* ]] || mkdir -p "$dir/${1%/*}"
  printf %s "$2" | base64 -d >"$dir/$1"
  shift 2
done
: >"$dir/ready"
trap - EXIT
