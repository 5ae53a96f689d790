#!/bin/sh
# User data of the rehearsal's nodes: each tries the cluster, and writes to its serial console what
# it found. The founder whose name comes first also runs the doctor, and fences the last one.
FOUNDER=yes
CONSOLE=/dev/console

tell() { echo "muster-rehearsal $(date +%s) $*" >>"$CONSOLE"; }

try() {
    name=$1
    shift
    said=$("$@" 2>&1)
    code=$?
    if [ "$code" = 0 ]; then
        tell "$name" ok
        return 0
    fi
    echo "$said" | tail -n 20 | while read -r line; do tell "$name" says "$line"; done
    tell "$name" failed "with exit code $code"
    return 1
}

if [ "$FOUNDER" = no ]; then
    # No node joins while a member is missing: once this one is in, the lost one has been removed.
    try replaced muster wait --for healthy --timeout 900
    exit
fi
try healthy muster wait --for healthy --timeout 900 || exit
members=$(crm_node -p | tr -s ' ' '\n' | sed '/^$/d' | sort)
[ "$(crm_node -n)" = "$(echo "$members" | head -n 1)" ] || exit 0
try doctor muster doctor || exit
try fence-test muster fence-test "$(echo "$members" | tail -n 1)"
