# Packs a tree that `make packages` has staged; muster_version and other names are given with
# --define. What is compiled in it needs glibc 2.28 and the Python that the release has.

# Nothing is compiled here: no debugging symbols to split off, no byte code to make, no build id.
%global debug_package %{nil}
%global __os_install_post %{nil}
%global __brp_python_bytecompile %{nil}
%global _build_id_links none
# Packs in a second or two what xz needs ten for, and every rpm reads it.
%global _binary_payload w6.gzdio
# fapolicyd trusts no %%ghost file, so the byte code gets a trust file. A stopped daemon reads it at start.
%global muster_trust if [ -d /etc/fapolicyd/trust.d ]; then %{muster_python} -I /usr/lib/muster/byte_code.py --trust /etc/fapolicyd/trust.d/muster && fapolicyd-cli --update >/dev/null 2>&1 || :; fi
%global muster_units musterd.service muster-user-data.service muster-watch.service musterd-status.socket musterd-admin.socket muster-helper.socket

Name:           muster
Version:        %{muster_version}
Release:        %{muster_release}
Summary:        Turns EC2 instances into one fenced Pacemaker cluster
# muster's own terms have not been chosen; the rest is that of the bundled libraries, whose texts are
# in their dist-info folders.
License:        LicenseRef-muster AND Apache-2.0 AND BSD-3-Clause AND MIT AND MPL-2.0 AND PSF-2.0
URL:            https://example.org/muster
Group:          System Environment/Daemons
ExclusiveArch:  x86_64 aarch64
# What the bundled libraries provide is nobody else's business, and what they need they bring.
AutoReqProv:    no

Requires:       %{muster_needs}
Requires(post): %{muster_python}
Requires:       systemd
Requires:       ca-certificates
Requires:       nftables
Requires:       pcs >= 0.10.16
Requires:       pacemaker >= 2.1
Requires:       pacemaker-cli >= 2.1
Requires:       corosync >= 3.1
Requires:       resource-agents
%ifarch x86_64
# DNS names use Red Hat's AWS agents, and a spec can choose the others. Since RHEL 9 the resource
# agents among them have a package of their own.
Requires:       fence-agents-aws
Requires:       (resource-agents-cloud if resource-agents >= 4.10)
%else
# Most releases do not build these for Arm, and muster's own agents need neither.
Recommends:     fence-agents-aws
%endif
Recommends:     cloud-init
Recommends:     (awscli2 or awscli)
%{muster_bundled}

%description
Every instance launched from one image runs musterd. The instances find each
other by a tag, agree once on who belongs, and set up the Pacemaker cluster
without anybody logging in: authentication, fencing, floating addresses.
Later instances join it.

The Python libraries that musterd needs are bundled in /usr/lib/muster/lib,
where nothing else sees them.

%prep

%build

%install
rm -rf %{buildroot}
mkdir -p %{buildroot}
cp -a %{muster_stage}/. %{buildroot}/

%files -f %{muster_files}

%pre -f %{muster_pre}

%post
# For this machine's Python; also over the byte code of the replaced version.
%{muster_python} -I -X no_debug_ranges /usr/lib/muster/byte_code.py || :
%{muster_trust}
# Works in a chroot without a running systemd as well (an image build).
systemd-sysusers muster.conf || :
systemd-tmpfiles --create muster.conf || :
if [ "$1" -eq 1 ]; then
    # First installation: what 80-muster.preset says. An upgrade keeps what the administrator chose.
    systemctl --no-reload preset %{muster_units} >/dev/null 2>&1 || :
else
    /usr/libexec/muster/muster-migrate || :
fi
if [ -d /run/systemd/system ]; then
    systemctl daemon-reload >/dev/null 2>&1 || :
    if [ "$1" -eq 1 ]; then
        systemctl start musterd-status.socket musterd-admin.socket muster-helper.socket >/dev/null 2>&1 || :
        systemctl start musterd.service >/dev/null 2>&1 || :
    else
        systemctl reload-or-restart muster-imds-guard.service >/dev/null 2>&1 || :
        # A verb that the helper performs is never interrupted: only the daemon is restarted.
        systemctl try-restart musterd.service muster-monitor.service >/dev/null 2>&1 || :
    fi
    # Pacemaker starts it, unless it runs already.
    if systemctl --quiet is-active pacemaker.service; then
        systemctl restart muster-supervisor.service >/dev/null 2>&1 || :
    fi
fi
exit 0

%triggerin -- fapolicyd
%{muster_trust}
exit 0

%preun
# The cluster goes on without muster: nothing of Corosync or Pacemaker is touched.
if [ "$1" -eq 0 ]; then
    # Without its agent a node could not stop the address any more, and would be fenced for that.
    # The distribution's AWS agents call a program of this package.
    # Without the fence agent it could fence nobody.
    if grep -qs -e 'provider="muster"' -e 'type="fence_muster' -e muster/muster-aws /var/lib/pacemaker/cib/cib.xml; then
        echo "muster: the cluster fences, or moves an address or a DNS name, with a program of this package." >&2
        echo "Switch it to the agents of the distribution first: /usr/share/doc/muster/docs/upgrading.md" >&2
        exit 1
    fi
    if [ -d /run/systemd/system ]; then
        systemctl stop %{muster_units} muster-rejoin.service muster-imds-guard.service muster-watch-remote.service muster-supervisor.service muster-monitor.service >/dev/null 2>&1 || :
        # A helper that is still at work would miss the files that are about to go.
        systemctl stop 'muster-helper@*.service' >/dev/null 2>&1 || :
    fi
    systemctl --no-reload disable %{muster_units} muster-imds-guard.service >/dev/null 2>&1 || :
fi
exit 0

%postun
# The node's memory of its cluster and the spec stay, so that a later installation goes on from them;
# `muster seal` erases them.
if [ "$1" -eq 0 ]; then
    rm -f /etc/fapolicyd/trust.d/muster /etc/systemd/system/*.d/muster-start-guard.conf || :
    rm -rf /usr/lib/muster-previous.* || :
fi
if [ -d /run/systemd/system ]; then
    systemctl daemon-reload >/dev/null 2>&1 || :
    # A request that the removal cut off.
    systemctl reset-failed 'muster-helper@*.service' >/dev/null 2>&1 || :
fi
exit 0

%changelog
* Sat Jan 02 2027 muster maintainers <muster@localhost> - 0.6.0-%{muster_release}
- See CHANGELOG.md
