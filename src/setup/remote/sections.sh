#!/bin/bash
# For scripts whose output parseSections reads. A command that fails leaves its section empty or incomplete.
set +e
section() { printf '\n@@%s\n' "$1"; }
