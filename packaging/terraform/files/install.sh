#!/bin/sh
# Installs muster on a stock image. cloud-init runs this at every boot, until it deletes itself.
set -eu

folder=/var/lib/muster-install
held="musterd.service musterd-status.socket musterd-admin.socket muster-user-data.service muster-monitor.service"
python=$(command -v python3 || echo /usr/libexec/platform-python)

set -a
# shellcheck source=/dev/null
. "$folder/settings"
set +a

# The package starts these units, but the node must not join before it is complete.
for unit in $held; do
    mkdir -p "/etc/systemd/system/$unit.d"
    printf '[Unit]\nConditionPathExists=!%s\n' "$0" >"/etc/systemd/system/$unit.d/muster-install.conf"
done
sync
touch "$folder/started" # from now on, cloud-init need not write its files again

# Packages' scripts do not sync what they generate, and do not run again if a power cut empties it.
while kill -0 $$; do
    sync --file-system /etc /usr /var || true
    sleep 0.1
done >/dev/null 2>&1 &
trap 'kill $! || true' EXIT

attempt() {
    while read -r sum name; do
        (
            # The owner's script may hold secrets, but apt's own user must read the package.
            [ "$name" != script ] || umask 077
            "$python" -I "$folder/download.py" "$REGION" "$URL/$name" "$sum" "$folder/$name"
        ) || return
    done <"$folder/SHA256SUMS"
    sh "$folder/provision.sh"
}

# A new role takes seconds to work, and repositories have bad minutes.
left=30
until attempt; do
    left=$((left - 1))
    if [ "$left" -eq 0 ]; then
        echo "error: muster is not installed; correct the cause above, then reboot or run $0" >&2
        exit 1
    fi
    echo "muster: the installation failed; $left more attempts" >&2
    sleep 20
done

# If it fails, runcmd tries again, and the workload waits for the mount point.
sh -c "$MOUNT" || true

sync
rm "$0"
sync
for unit in $held; do
    rm "/etc/systemd/system/$unit.d/muster-install.conf"
    rmdir --ignore-fail-on-non-empty "/etc/systemd/system/$unit.d"
done
rm -r "$folder"
systemctl daemon-reload
systemctl start --no-block musterd.service
echo "muster: installed"
