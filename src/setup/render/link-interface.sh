# shellcheck shell=bash
# Usage: link_interface ADDRESS
# Prints the interface on whose network the address is, or nothing.
link_interface() {
  ip -o route get "$1" | sed -n '/ via /d; /^[0-9a-f]*[.:]/s/.* dev \([^ ]*\).*/\1/p'
}
