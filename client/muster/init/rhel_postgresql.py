"""What PostgreSQL needs on RHEL, for `muster init` and for Image Builder's blueprint."""

VERSION = 16  # the only one that RHEL 8.10, 9.4 and 10.0 all have
SERVER = "postgresql-server"
RHEL_PACKAGES = (SERVER, "postgresql-contrib")  # the second has pg_waldump
SEMANAGE = "policycoreutils-python-utils"

_INSTALL = f"""\
#!/bin/sh
# Installs PostgreSQL on RHEL 8 to 10. It can be repeated. It has not run on RHEL itself.
set -eu

major=$(rpm --eval '%{{rhel}}')
installed=$(rpm --query --queryformat '%{{VERSION}}' {SERVER}) || installed=none

# RHEL 10 has version {VERSION} by default. On 8 and 9, an extension's package may have pulled in
# their old default. Any other version was chosen, and a database starts only with its own.
case "$major:$installed" in
[89]:none | 8:10.* | 9:13.*)
    ls /var/lib/muster-data/*/data/PG_VERSION >/dev/null 2>&1 ||
        [ -e /var/lib/pgsql/data/PG_VERSION ] ||
        grep -qs 'type="postgresql"' /var/lib/pacemaker/cib/cib.xml ||
        dnf --assumeyes module switch-to postgresql:{VERSION}
    ;;
esac
dnf --assumeyes install {" ".join(RHEL_PACKAGES)} {SEMANAGE}
"""

_PGBACKREST = """\
# RHEL lacks pgBackRest. Only it and its own libraries come from this repository.
# You can name your mirror here.
pgdg=https://download.postgresql.org/pub/repos/yum

key=PGDG-RPM-GPG-KEY-RHEL
[ "$(uname -m)" != aarch64 ] || key=PGDG-RPM-GPG-KEY-AARCH64-RHEL

# Since 9.6 it has a build for each minor release. Since 9.7 dnf knows that, also after an upgrade.
release=$(. /etc/os-release && echo "$VERSION_ID")
case $release in
8.* | 9.[0-5]) release=$major ;;
9.6) ;;
*.*) release='$releasever_major.$releasever_minor' ;;
esac
cat >/etc/yum.repos.d/muster-pgbackrest.repo <<END
[muster-pgdg]
name=pgBackRest from the PostgreSQL project
baseurl=$pgdg/common/redhat/rhel-$release-\\$basearch
includepkgs=pgbackrest,pgdg-*
gpgcheck=1
gpgkey=$pgdg/keys/$key
END
dnf --assumeyes install pgbackrest
"""

SELINUX = """\
# Label any other directory or tablespace in the same way, and another port with
#   semanage port --add --type postgresql_port_t --proto tcp PORT
directory='/var/lib/muster-data/db(/.*)?'
semanage fcontext --modify --type postgresql_db_t "$directory" 2>/dev/null ||
    semanage fcontext --add --type postgresql_db_t "$directory"

# The server logs to a socket that Pacemaker opened, and its archive needs instance metadata and S3.
rules=$(mktemp -d)/muster-postgresql.cil
cat >"$rules" <<'END'
(allow postgresql_t cluster_t (unix_stream_socket (append getattr ioctl read write)))
(allow postgresql_t http_port_t (tcp_socket (name_connect)))
END
semodule --install="$rules"
rm -r "${rules%/*}"
"""


def format_script(*, has_archive: bool) -> bytes:
    """Return the script that installs it; for an archive, pgBackRest too."""
    return "\n".join((_INSTALL, *[_PGBACKREST] * has_archive, SELINUX)).encode()
