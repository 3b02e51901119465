#!/bin/bash
# Usage: collect.sh DIR
# Prints NUL, the relative name, NUL and the base64 of each file that the command wrote. Removes DIR.
set -eu
dir=$1
[ -d "$dir" ] || exit 0
trap 'rm -rf "$dir"' EXIT
find "$(<"$dir/output")" -type f -printf '\0%P\0' -exec base64 -w 0 {} ';'
