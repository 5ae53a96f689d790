#!/bin/sh
# Completes the package manager's interrupted work, and fetches apt's lists.
#
#   sh prepare-packages.sh deb|rpm [FILE]
#
# FILE is a .deb that no repository has. It removes no working package, and keeps changed configuration
# files. It fails only if a list cannot be fetched: an upgrade may still fix what it could not repair.
set -euf
export LC_ALL=C DEBIAN_FRONTEND=noninteractive

run_apt() {
    apt-get --yes -o DPkg::Lock::Timeout=600 \
        -o Dpkg::Options::=--force-confdef -o Dpkg::Options::=--force-confold "$@"
}

run_dpkg() {
    # Unlike dpkg, apt can wait for the lock.
    run_apt check >/dev/null 2>&1 || true
    dpkg --force-confdef --force-confold "$@"
}

apt_path() {
    apt-config shell path "$1" | cut -d "'" -f 2
}

# Without --error-on, an unreachable repository is a warning, and the node would seem patched. Only the
# backports may be missing: Debian's images name them, and Debian removes them before a release's end.
update_lists() {
    output=$(apt-get update --error-on=any 2>&1) && status=0 || status=$?
    printf '%s\n' "$output"
    [ "$status" -ne 0 ] || return 0
    while read -r line; do
        case "$line" in
        "E: The repository '"*"-backports Release' "*" a Release file.") status=0 ;;
        Err:*"-backports Release") ;;
        E:* | Err:*) return 1 ;;
        esac
    done <<END
$output
END
    return "$status"
}

# apt neither syncs its downloads nor verifies them again, so it trusts what a power cut has damaged.
replace_downloads() {
    lists=$(apt_path Dir::State::lists/d)
    previous=${lists%/}.muster
    mkdir -p "${lists:?}" "$previous"
    find "$lists" -maxdepth 1 -type f ! -name lock -exec mv -t "$previous" {} +
    rm -f "$(apt_path Dir::Cache::pkgcache/f)" "$(apt_path Dir::Cache::srcpkgcache/f)"
    attempts=1
    # The lock of the lists has no timeout, and apt's daily timer takes it.
    until update_lists; do
        if [ $((attempts += 1)) -gt 3 ]; then
            find "$previous" -type f -exec mv --no-clobber -t "$lists" {} +
            rm -r "$previous"
            return 1
        fi
        sleep 10
    done
    rm -r "$previous"
    apt-get clean || true
}

# Prints the packages whose three letters in `dpkg --list` match $1.
in_state() {
    dpkg-query --show --showformat '${db:Status-Abbrev} ${binary:Package}\n' | sed -n -E "s/^($1) //p"
}

# dpkg shows no Config-Version while the present version is the configured one.
was_never_configured() {
    dpkg-query --show --showformat '${db:Status-Abbrev}${Config-Version}\n' "$1" | grep -q -x '.[HUF].'
}

# apt refuses all work while a partly unpacked package is in no repository.
repair_local_package() {
    if [ -n "$file" ] && [ "$(dpkg-deb --field "$file" Package)" = "$1" ]; then
        run_dpkg --unpack "$file"
    elif was_never_configured "$1"; then
        echo "remark: removing $1, whose first installation was interrupted" >&2
        run_dpkg --remove --force-remove-reinstreq "$1"
    else
        echo "error: the upgrade of $1 was interrupted, and no repository has it" >&2
        echo "  next: sudo dpkg --install FILE, with its .deb" >&2
    fi
}

# shellcheck disable=SC2046 # lists of names
repair_deb() {
    # This waits for a running installation, whose packages would seem broken.
    if run_apt check >/dev/null 2>&1 && [ -z "$(in_state '.[^nci].|..R')" ]; then
        return
    fi
    for name in $(in_state '[rp][HF] '); do
        run_dpkg --remove "$name"
    done
    for name in $(in_state '.H.|..R'); do
        apt-cache madison "$name" | grep -q 'Packages$' || repair_local_package "$name"
    done
    # This fails while dependencies are missing, but apt insists on it.
    run_dpkg --configure --pending
    set -- install --fix-broken --no-remove --no-install-recommends
    # apt adds missing dependencies only if no package is named.
    run_apt "$@"
    run_apt "$@" --reinstall $(in_state '.H.|..R')
}

# rpm installs all new versions before it erases the old ones.
repair_rpm() {
    [ -n "$(dnf --quiet --disablerepo='*' repoquery --duplicates)" ] || return 0
    dnf --assumeyes --noautoremove remove --duplicates
}

file=${2:-}
result=0
case "${1:-}" in
deb) replace_downloads || result=1 ;;
rpm) ;;
*)
    echo "usage: sh prepare-packages.sh deb|rpm [FILE]" >&2
    exit 2
    ;;
esac
if [ "$1" = deb ]; then repair_deb; else repair_rpm; fi || echo "remark: some packages are still broken" >&2
exit "$result"
