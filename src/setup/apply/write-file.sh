#!/bin/bash
# Replaces a file atomically. Only root may write to TEMP_DIR, so that postgres cannot swap the new file for a link.
# Usage: write-file.sh PATH OWNER MODE TEMP_DIR BASE64_CONTENT
path=$1 owner=$2 mode=$3 temp_dir=$4 content=$5
new=$(mktemp "$temp_dir/.setup.XXXXXX")
trap 'rm -f "$new"' EXIT
printf %s "$content" | base64 -d >"$new"
chmod "$mode" "$new"
chown -h "$owner:" "$new"
sync "$new"
mv -fT "$new" "$path"
