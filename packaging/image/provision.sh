#!/bin/sh
# Makes an instance or a guest of RHEL 8 to 10 or Debian 12 or 13 a node's image; run as root, with
# PACKAGE naming muster's .rpm or .deb. Sealing comes after it. Can be run again.
set -eu

: "${PACKAGE:?name the package: PACKAGE=/tmp/muster.rpm sh provision.sh}"
drivers=/etc/dracut.conf.d/muster-ec2.conf
network=/etc/cloud/cloud.cfg.d/90-muster-network.cfg

rhel() {
    major=$1
    # The add-on comes by RHUI (images of the marketplace with it) or by subscription; its absence
    # is said here, and not by a failing dependency.
    if ! dnf --quiet repolist --enabled | grep -q -i highavailability; then
        if subscription-manager identity >/dev/null 2>&1; then
            subscription-manager repos \
                --enable="rhel-$major-for-$(uname -m)-highavailability-rpms"
        else
            echo "error: no repository of the High Availability add-on is enabled" >&2
            echo "  next: start from Red Hat's image RHEL_HA-$major.*, or: subscription-manager register" >&2
            exit 1
        fi
    fi
    dnf --assumeyes install "$PACKAGE" cloud-init chrony
    # awsvip and awseip call the AWS command line, which RHEL 9 has from 9.5 on.
    dnf --assumeyes install awscli2 || dnf --assumeyes install awscli ||
        echo "remark: no package of the AWS command line; the distribution's address agents need it" >&2
    # Kernels of an image may boot on other machines than the one that builds it.
    if ! [ -e "$drivers" ]; then
        echo 'add_drivers+=" nvme xen-netfront xen-blkfront ena "' >"$drivers"
        dracut --force --regenerate-all
    fi
    # It removes floating addresses, or brings back what Pacemaker has stopped.
    systemctl disable nm-cloud-setup.service nm-cloud-setup.timer 2>/dev/null || true
    if systemctl --quiet is-enabled firewalld 2>/dev/null; then
        # One rule a call: it takes no service beside a port.
        firewall-offline-cmd --add-service=high-availability
        firewall-offline-cmd --add-port=7224/tcp
    fi
    systemctl enable cloud-init.target chronyd.service
}

debian() {
    export DEBIAN_FRONTEND=noninteractive
    apt-get update
    apt-get install --yes "$PACKAGE" cloud-init chrony
    # Debian's images for EC2 have amazon-ec2-net-utils, which does the same each minute.
    systemctl mask policy-routes@.service refresh-policy-routes@.timer
}

# Floating addresses are Pacemaker's: cloud-init would give an interface all that EC2 has for it.
primary_address_only() {
    mkdir -p "${network%/*}"
    printf 'datasource:\n  Ec2:\n    apply_full_imds_network_config: false\n' >"$network"
}

# shellcheck source=/dev/null # of the machine that it runs on
. /etc/os-release
case "$ID:$VERSION_ID" in
rhel:8.[0-9] | rhel:9.[0-3])
    echo "error: $PRETTY_NAME has no Python 3.12; use RHEL 8.10, 9.4 or later" >&2
    exit 1
    ;;
esac
case "$ID:${VERSION_ID%%.*}" in
rhel:8 | rhel:9 | rhel:10 | centos:9 | centos:10) rhel "${VERSION_ID%%.*}" ;;
debian:12 | debian:13) debian ;;
*)
    echo "error: $PRETTY_NAME is none of RHEL 8 to 10 and Debian 12 and 13" >&2
    exit 1
    ;;
esac
primary_address_only
