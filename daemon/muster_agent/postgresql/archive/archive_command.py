"""The script that the server runs for each finished WAL file."""

# Its arguments are pgBackRest's command line; it runs in the data directory.
# An exit status above 125 ends the archiver, which a stopping server does not start again.
# Only an elected server archives: a restore would follow the timeline of any other.
SCRIPT = r"""# Written by muster.
is_stopping() { grep -qs '^stopping' postmaster.pid; }
backlog=$(find pg_wal/archive_status/ -name '*.ready' | wc -l)
if [ "$backlog" -gt 4 ]; then
    is_stopping && exit 126
    free=$(($(stat -f -c '%a * %S' pg_wal/)))
    if [ $((backlog * 16777216)) -gt "$free" ]; then
        echo "muster: dropped a WAL file without archiving it, to keep the disk from filling" >&2
        exit 0
    fi
fi
if [ ! -e "${0%/*}/elected" ]; then
    echo "muster: this server does not archive, because the cluster has not promoted it" >&2
    is_stopping && exit 126
    exit 1
fi
attend() {
    "$@" &
    child=$!
    (
        sleep 2
        while kill -0 $child; do
            is_stopping && kill -KILL $child
            sleep 0.2
        done
    ) >/dev/null 2>&1 &
    wait $child
}
# The owner's first word is its identity, and the rest lists its instances: see Owner.admits.
members="${0%/*}/archive-members"
is_owner() {
    owner=$(attend "$1" "$2" "$3" repo-get --ignore-missing muster-owner) || return 1
    [ "$owner" = "$writer" ] && return 0
    [ "${owner%% *}" = "$writer" ] || return 1
    [ ! -s "$members" ] || printf '%s\n' "$owner" | grep -qwFf "$members"
}
if [ -s "${0%/*}/archive-writer" ]; then
    read -r writer <"${0%/*}/archive-writer"
    if ! is_owner "$@"; then
        echo "muster: the archive is unreadable, or does not belong to this cluster" >&2
        is_stopping && exit 126
        exit 1
    fi
fi
attend "$@" && exit 0
# 45: an abandoned promotion has archived another version. Recovery reads neither.
case "$? $*" in "45 "*.partial) exit 0 ;; esac
is_stopping && exit 126
exit 1
"""
