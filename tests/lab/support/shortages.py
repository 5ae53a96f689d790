"""Shell scripts that keep a node's /dev/shm full, and free it again."""

# It is made small first, because its files count towards the node's memory.
FILL_MEMORY = (
    "[ -e /run/shm-size ] || df -k --output=size /dev/shm | tail -1 > /run/shm-size;"
    " mount -o remount,size=200m /dev/shm; systemd-run --quiet --collect --unit=shm-filler"
    " sh -c 'while :; do cat /dev/zero >> /dev/shm/filler 2> /dev/null; sleep 0.5; done'"
)
FREE_MEMORY = (
    "if [ -e /run/shm-size ]; then systemctl stop shm-filler || true; rm -f /dev/shm/filler;"
    " mount -o remount,size=$(($(cat /run/shm-size)))k /dev/shm; rm /run/shm-size; fi"
)
