# shellcheck shell=sh
# Each `say` becomes a line of the recording.
say() { echo "trial: $*"; }
try() { name=$1; shift; "$@"; say "$name: exit $?"; }
await() {
    for _ in $(seq 300); do
        "$@" >/dev/null 2>&1 && return
        sleep 3
    done
    say "timed out: $*"
}
label() { for path; do say "label $path: $(stat -c %C "$path" | cut -d: -f3)"; done; }
domain() { say "domain $1: $(cut -d: -f3 "/proc/$2/attr/current")"; }
unit() { domain "$1" "$(systemctl show --value --property=MainPID "$1")"; }
# Lists the denials since the last call.
denials() {
    dmesg --read-clear | grep 'avc: *denied' | tee -a /root/denials |
        sed -E 's/.*\{ (.*) \}.* scontext=\w+:\w+:(\w+).* tcontext=\w+:\w+:(\w+).* tclass=(\w+).*/\2 \3:\4 \1/' |
        sort -u | sed "s/^/trial: denied $1: /"
}
# Runs a command in Pacemaker's domain, with pipes that this domain has made.
in_cluster() {
    # shellcheck disable=SC2016
    systemd-run --quiet --wait --collect --property=KillMode=process /usr/local/sbin/cluster-shell -c \
        '{ "$$@"; echo $$? >/run/status; } 2>&1 | cat >/run/output' cluster-shell "$@"
    cat /run/output
    return "$(cat /run/status)"
}

prepare() {
    sysctl --quiet kernel.printk_ratelimit=0
    hostname guest
    ip link set lo up
    say "enforcing: $(cat /sys/fs/selinux/enforce)"
    denials "at boot"
}
