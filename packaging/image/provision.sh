#!/bin/sh
# Turns an instance or a guest of RHEL, Rocky Linux or AlmaLinux 8 to 10, or of Debian 12 or 13, into a
# node's image. Run it as root, with the other scripts and the key in the same folder, then seal. It can
# be repeated, but not on a member of a cluster.
#
# PACKAGE    muster's .rpm or .deb
# PACKAGES   further packages of the distribution, separated by spaces
# SCRIPT     a script of yours, which runs after they are installed; in Bash, unless it begins with #!
# SERVICES   units that the cluster starts; they are stopped and disabled
# SSM_AGENT  no: do not install the Systems Manager agent; see also fetch-ssm-agent.sh
# DRIVERS    no: do not rebuild RHEL's initramfs with EC2's drivers
set -euf

: "${PACKAGE:?name the package: PACKAGE=/tmp/muster.rpm sh provision.sh}"
drivers=/etc/dracut.conf.d/muster-ec2.conf
network=/etc/cloud/cloud.cfg.d/90-muster-network.cfg
journal=/etc/systemd/journald.conf.d/90-muster.conf
manifest=/etc/muster-image.json
upgrades=/etc/apt/apt.conf.d/90muster
networkd=/etc/systemd/system/systemd-networkd.service.d
apt_answers=/etc/apt/apt.conf.d/99muster-provision
sudo_answers=/etc/sudoers.d/muster-provision
dnf_settings=/etc/dnf/dnf.conf
dnf_mark='# The next line is here only while muster provisions.'

fail() {
    echo "error: $1" >&2
    [ $# -eq 1 ] || echo "  next: $2" >&2
    exit 1
}

add_packages() {
    if [ "$format" = rpm ]; then
        dnf --assumeyes install "$@"
    else
        # A new instance may be running its unattended upgrades.
        apt-get --option DPkg::Lock::Timeout=600 install --yes "$@"
    fi
}

# Installs package $2 if program $1 is missing. An upgrade could hit the cloud-init that runs this.
require() {
    command -v "$1" >/dev/null || add_packages "$2"
}

# First, so that an instance can be reached when a later step fails.
ssm_agent() {
    if ! systemctl cat amazon-ssm-agent.service >/dev/null 2>&1; then
        require curl curl
        if [ "$format" = rpm ]; then require gpgv gnupg2; else require gpgv gpgv; fi
        download=$work/agent
        mkdir "$download"
        sh "$(dirname "$0")/fetch-ssm-agent.sh" "$format" "$(uname -m)" "$download"
        chmod 711 "$work" # for apt's unprivileged user
        add_packages "$download/amazon-ssm-agent.$format"
    fi
    systemctl enable --now amazon-ssm-agent.service
}

# RHEL's add-on comes by RHUI (images of the marketplace with it) or by subscription. The other
# distributions have its repository, but disabled.
high_availability() {
    major=${VERSION_ID%%.*}
    if dnf --quiet repolist --enabled | grep -q -i -E 'highavailability|^ha '; then
        return
    elif [ "$ID" != rhel ]; then
        repository=$(dnf --quiet repolist --disabled | sed -n -E 's/^(ha|highavailability) .*/\1/p')
        [ -n "$repository" ] ||
            fail "$PRETTY_NAME has no repository ha or highavailability" "enable your mirror of it"
        add_packages dnf-plugins-core
        dnf config-manager --set-enabled "$repository"
    else
        subscription-manager identity >/dev/null 2>&1 ||
            fail "no repository of the High Availability add-on is enabled" \
                "start from Red Hat's image RHEL_HA-$major.*, or: subscription-manager register"
        subscription-manager repos --enable="rhel-$major-for-$(uname -m)-highavailability-rpms"
    fi
}

rhel() {
    high_availability
    add_packages "$PACKAGE" chrony logrotate nftables
    # A current Python can need a newer expat than its package asks for.
    if ! python3.12 -c 'import pyexpat' 2>/dev/null; then
        dnf --assumeyes upgrade expat
        python3.12 -c 'import pyexpat' || fail "python3.12 cannot read XML" "start from a newer image"
    fi
    # awsvip and awseip call the AWS command line, which RHEL 9 has from 9.5 on.
    add_packages awscli2 || add_packages awscli ||
        echo "remark: no package of the AWS command line; the distribution's address agents need it" >&2
    # Kernels of an image may boot on other machines than the one that builds it.
    # Only the manifest shows that an earlier run has finished.
    if [ "${DRIVERS:-yes}" != no ] && ! { [ -e "$drivers" ] && [ -e "$manifest" ]; }; then
        echo 'add_drivers+=" nvme xen-netfront xen-blkfront ena "' >"$drivers"
        dracut --force --regenerate-all
    fi
    # It removes floating addresses, or brings back what Pacemaker has stopped.
    systemctl disable --now nm-cloud-setup.service nm-cloud-setup.timer 2>/dev/null || true
    if systemctl --quiet is-enabled firewalld 2>/dev/null; then
        # One rule a call: it takes no service beside a port.
        firewall-offline-cmd --add-service=high-availability
        firewall-offline-cmd --add-port=7224/tcp
    fi
    systemctl enable chronyd.service
    amazon_time /etc/chrony.conf chronyd.service
}

debian() {
    # On Debian 13, Pacemaker recommends every fence agent, and those need 2 GB.
    add_packages --no-install-recommends "$PACKAGE" chrony logrotate nftables
    # amazon-ec2-net-utils, if the image has it, configures all of EC2's addresses each minute.
    systemctl stop 'refresh-policy-routes@*.timer'
    systemctl mask policy-routes@.service refresh-policy-routes@.timer
    amazon_time /etc/chrony/conf.d/muster-ec2.conf chrony.service
}

# An upgrade of systemd restarts networkd, which would then remove the floating addresses. The setting
# belongs to the interface's file, whose name depends on the instance type.
keep_addresses() {
    mkdir -p "$networkd"
    cat >"$networkd/muster-keep-addresses.sh" <<'END'
for file in /etc/systemd/network/*.network /run/systemd/network/*.network; do
    if [ -f "$file" ] && ! grep -q '^KeepConfiguration' "$file"; then
        folder=/run/systemd/network/${file##*/}.d
        mkdir -p "$folder"
        printf '[Network]\nKeepConfiguration=static\n' >"$folder/00-muster.conf"
    fi
done
END
    printf '[Service]\nExecStartPre=-+/bin/sh %s\n' "$networkd/muster-keep-addresses.sh" >"$networkd/90-muster.conf"
    systemctl daemon-reload
    # Until it has started again, `netplan apply` would remove them too.
    if systemctl --quiet is-active systemd-networkd.service; then
        systemctl restart systemd-networkd.service
        systemctl try-restart systemd-networkd-wait-online.service || true
    fi
}

# These packages restart their services when they are upgraded, on all nodes within the same hour.
# `muster reboot --patch` upgrades them on one drained node at a time.
exclude_from_unattended_upgrades() {
    {
        printf '%s\n' corosync dlm-controld muster pacemaker 'pcs$' 'postgresql-[0-9]' 'sbd$'
        printf '%s\n' fence-agents libknet 'libqb[0-9]' resource-agents
        for unit in ${SERVICES:-}; do
            file=$(systemctl show --property=FragmentPath --value "$unit")
            # A unit of your own has no package.
            dpkg-query --search "*/systemd/system/${file##*/}" 2>/dev/null |
                sed -n 's/^\([^ :]*\):.*/\1/p' | as_patterns
        done
    } >"$work/patterns"
    # A library must not be newer than its daemon, so all packages of one source wait together.
    dpkg-query --show --showformat '${Package} ${source:Package}\n' |
        awk -v held="^($(paste -s -d '|' "$work/patterns"))" '
            { source[$1] = $2 }
            $1 ~ held { waits[$2] }
            END { for (name in source) if (source[name] in waits) print name }' |
        as_patterns | LC_ALL=C sort -u - "$work/patterns" |
        sed 's/.*/Unattended-Upgrade::Package-Blacklist:: "&";/' >"$upgrades~"
    sync "$upgrades~" # half a line would stop apt
    mv "$upgrades~" "$upgrades"
}

as_patterns() {
    sed -e 's/[+.]/[&]/g' -e 's/$/$/'
}

# The Amazon Time Sync Service needs no route to the internet, unlike the distributions' pools.
amazon_time() {
    if ! grep -qs '^server 169\.254\.169\.123' "$1"; then
        mkdir -p "${1%/*}"
        echo 'server 169.254.169.123 prefer iburst minpoll 4 maxpoll 4' >>"$1"
        systemctl try-restart "$2" || true
    fi
}

# Floating addresses are Pacemaker's: cloud-init would give an interface all that EC2 has for it.
primary_address_only() {
    require cloud-init cloud-init
    [ "$format" = deb ] || systemctl enable cloud-init.target
    mkdir -p "${network%/*}"
    printf 'datasource:\n  Ec2:\n    apply_full_imds_network_config: false\n' >"$network"
}

# A fenced node's journal is the only record of why it failed.
keep_journal() {
    mkdir -p "${journal%/*}" /var/log/journal
    printf '[Journal]\nStorage=persistent\n' >"$journal"
    systemd-tmpfiles --create --prefix /var/log/journal || true
    journalctl --flush || true
}

# The fence would cut a dump off. With fence_kdump, enable it again in SCRIPT.
disable_kdump() {
    for unit in kdump.service kdump-tools.service; do
        if systemctl --quiet is-enabled "$unit" 2>/dev/null; then
            systemctl disable --now "$unit"
        fi
    done
}

# Install guides expect somebody to answer. These are files, because sudo clears the environment.
answer_questions() {
    if [ "$format" = deb ]; then
        cat >"$apt_answers" <<'END'
APT::Get::Assume-Yes "true";
DPkg::Lock::Timeout "600";
DPkg::Options { "--force-confdef"; "--force-confold"; };
END
        if [ -d "${sudo_answers%/*}" ]; then
            (umask 337 && echo 'Defaults:root env_keep += "DEBIAN_FRONTEND"' >"$sudo_answers")
        fi
    elif [ -f "$dnf_settings" ]; then
        sed -i --follow-symlinks "s/^\[main\].*/&\n$dnf_mark\nassumeyes=True/" "$dnf_settings"
    fi
}

restore_questions() {
    rm -f "$apt_answers" "$sudo_answers"
    if grep -qsxF "$dnf_mark" "$dnf_settings"; then
        sed -i --follow-symlinks "/^$dnf_mark\$/,+1d" "$dnf_settings"
    fi
}

# shellcheck disable=SC2086 # lists of words
workload() {
    answer_questions
    [ -z "${PACKAGES:-}" ] || add_packages $PACKAGES
    if [ -n "${SCRIPT:-}" ]; then
        runnable=$SCRIPT
        # Editors on Windows add these. The first line decides, because a script may end in binary data.
        mark=$(printf '\357\273\277') cr=$(printf '\r')
        if head -n 1 "$SCRIPT" | LC_ALL=C grep -q -e "^$mark" -e "$cr\$"; then
            runnable=$(mktemp -p "$work")
            LC_ALL=C sed -e "1s/^$mark//" -e "s/$cr\$//" "$SCRIPT" >"$runnable"
        fi
        interpreter=$(sed -n '1s/^#!//p' "$runnable") # it may be on a noexec mount
        shell='bash -e'
        # Scripts that were written for Debian's sh rely on its echo, which expands \n.
        [ "$format" = rpm ] || shell='bash -O xpg_echo -e'
        ${interpreter:-$shell} "$runnable" </dev/null || fail "$SCRIPT failed"
    fi
    restore_questions
    for unit in ${SERVICES:-}; do
        systemctl disable --now "$unit" || fail "cannot disable $unit" "add its package to the packages"
    done
}

sha256() {
    sha256sum <"$1" | cut -d ' ' -f 1
}

write_manifest() {
    if [ "$format" = rpm ]; then
        packages=$(rpm --query --all --queryformat '"%{NAME} %{EVR} %{ARCH}"\n')
    else
        packages=$(dpkg-query --show --showformat '${db:Status-Status} "${Package} ${Version} ${Architecture}"\n')
        packages=$(echo "$packages" | sed -n 's/^installed //p')
    fi
    script=null
    [ -z "${SCRIPT:-}" ] || script="\"$(sha256 "$SCRIPT")\""
    cat >"$manifest" <<END
{
  "schema": 1,
  "created": "$(date -u +%Y-%m-%dT%H:%M:%SZ)",
  "system": "$ID $VERSION_ID",
  "architecture": "$(uname -m)",
  "package_sha256": "$(sha256 "$PACKAGE")",
  "script_sha256": $script,
  "packages": [
$(echo "$packages" | LC_ALL=C sort | sed -e 's/^/    /' -e '$!s/$/,/')
  ]
}
END
}

# shellcheck source=/dev/null # of the machine that it runs on
. /etc/os-release
case "$ID" in
almalinux | rocky) family=rhel ;;
*) family=$ID ;;
esac
case "$family:${VERSION_ID:-}" in
rhel:8.[0-9] | rhel:9.[0-3]) fail "$PRETTY_NAME has no Python 3.12; use 8.10, 9.4 or later" ;;
rhel:8.* | rhel:9.* | rhel:10.* | centos:9 | centos:10) format=rpm ;;
debian:12 | debian:13) format=deb ;;
*) fail "$PRETTY_NAME is not supported" "use RHEL, Rocky Linux or AlmaLinux 8 to 10, or Debian 12 or 13" ;;
esac
for file in "$PACKAGE" ${SCRIPT:+"$SCRIPT"}; do
    [ -f "$file" ] || fail "cannot find $file"
done
[ "${PACKAGE##*.}" = "$format" ] ||
    fail "$PRETTY_NAME needs a .$format, not $PACKAGE" "make $format RELEASE=${VERSION_ID%%.*}"
PACKAGE=$(realpath "$PACKAGE") # apt takes a bare file name for a package's name

umask 022
work=$(mktemp -d)
trap 'rm -rf "$work"; restore_questions' EXIT
restore_questions # after a power cut
[ "$format" = rpm ] || export DEBIAN_FRONTEND=noninteractive
# This script may have been copied alone, and an old image may name a suite that is gone.
sh "$(dirname "$0")/prepare-packages.sh" "$format" "$PACKAGE" || [ "$format" = rpm ] || apt-get update ||
    echo "remark: continuing with the package lists that could be fetched" >&2
[ "${SSM_AGENT:-yes}" = no ] || ssm_agent
keep_journal
if [ "$format" = rpm ]; then rhel; else debian; fi
primary_address_only
disable_kdump
systemctl enable --now logrotate.timer 2>/dev/null || true # on RHEL 8, cron runs it
workload
if [ "$format" = deb ]; then
    exclude_from_unattended_upgrades
    keep_addresses # after all downloads
fi
write_manifest
