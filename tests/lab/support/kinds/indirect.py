"""Services from Debian that write in ways that are hard to observe. muster must never list them."""

from functools import partial

from data_findings import NOT_ON_STORE
from kinds.units_on_disk import build_kind

# By unit: the directory with its state, and one that its owner might name instead.
DIRECTORIES = {
    "dovecot": ("/var/mail", "/var/lib/dovecot"),  # short sessions as each recipient
    "knot": ("/var/lib/knot", "/etc/knot"),  # a memory-mapped journal
    "rrdcached": ("/var/lib/rrdcached", "/var/lib/rrd"),  # root; it delays its writes
    "sysstat": ("/var/log/sysstat", "/var/lib/sysstat"),  # no daemon, only timers
    "tftpd-hpa": ("/srv/tftp", "/var/lib/tftpboot"),  # a child for each upload
    "uptimed": ("/var/spool/uptimed", "/var/lib/uptimed"),  # it saves rarely, and at its stop
    "named": ("/var/cache/bind", "/var/lib/bind"),  # a journal in its working directory
    "postfix": ("/var/spool/postfix", "/var/lib/postfix"),  # another unit does the work
    "vsftpd": ("/srv/ftp", "/var/ftp"),  # short sessions as a local account
}
DYNAMIC, DYNAMIC_DIRECTORY = "guestbook", "/var/lib/guestbook"  # a unit with `DynamicUser=`
_PACKAGES = (
    *("bind9", "dovecot-lmtpd", "knot", "knot-dnsutils", "postfix", "rrdcached", "sysstat"),
    *("tftpd-hpa", "uptimed", "vsftpd", "xfsprogs"),
)
_FILES = {
    "/etc/bind/named.conf": """options {
    directory "/var/cache/bind"; recursion no; dnssec-validation no; notify no;
    listen-on port 5301 { 127.0.0.1; }; listen-on-v6 { none; };
};
zone "example" { type primary; file "example.zone"; allow-update { 127.0.0.1; }; };
""",
    "/etc/knot/knot.conf": """server:
    rundir: /run/knot
    listen: 127.0.0.1@5302
acl:
  - id: local
    address: 127.0.0.1
    action: update
zone:
  - domain: example
    acl: local
""",
    "/etc/dovecot/local.conf": "auth_username_format = %Ln\n",
    f"/etc/systemd/system/{DYNAMIC}.service": f"""[Service]
DynamicUser=yes
StateDirectory={DYNAMIC}
WorkingDirectory={DYNAMIC_DIRECTORY}
ExecStart=/bin/sh -ec 'hostname >> {DYNAMIC_DIRECTORY}/visits; exec sleep infinity'
""",
}
_BOOT = r"""
id anna && exit
useradd --create-home anna
useradd --home-dir /srv/ftp --shell /bin/sh partner
echo partner:lab | chpasswd
chown partner /srv/ftp
echo write_enable=YES >> /etc/vsftpd.conf
chown tftp /srv/tftp
sed -i 's/--secure/--secure --create --ipv4/' /etc/default/tftpd-hpa
# Otherwise uptimed saves nothing until the host has been up for an hour.
sed -i /^LOG_MINIMUM_UPTIME/d /etc/uptimed.conf
printf '@ 60 SOA ns root 1 60 60 60 60\n@ 60 NS ns\nns 60 A 127.0.0.1\n' > /root/example.zone
install -o bind /root/example.zone /var/cache/bind
install -o knot /root/example.zone /var/lib/knot
postconf -e 'defer_transports = local smtp' smtpd_peername_lookup=no
"""
_CLIENTS = r"""
item=item$(date +%s)
for port in 5301 5302; do
    printf 'server 127.0.0.1 %s\nzone example.\nadd %s.example. 60 TXT x\nsend\n' $port $item |
        knsupdate
done
curl -fsS -T /etc/passwd tftp://127.0.0.1/$item
curl -fsS -T /etc/passwd ftp://partner:lab@127.0.0.1/$item
systemctl start sysstat-collect
python3 - $item <<'END'
import smtplib, socket, sys, time
for client in smtplib.SMTP("127.0.0.1", 25, "lab"), smtplib.LMTP("/run/dovecot/lmtp", 0, "lab"):
    client.sendmail("root@localhost", "anna@localhost", "Subject: " + sys.argv[1])
    client.quit()
with socket.socket(socket.AF_UNIX) as rrd:
    rrd.connect("/run/rrdcached.sock")
    for line in "CREATE {} DS:x:GAUGE:600:U:U RRA:LAST:0:1:9\n", "UPDATE {} {:.0f}:1\n":
        rrd.send(line.format(sys.argv[1] + ".rrd", time.time()).encode())
        assert (reply := rrd.recv(999)).startswith(b"0"), reply
END
echo $item
"""


def write_to_all(cluster, node):
    """Have each service that has clients store one item; return its name."""
    return cluster.run(node, _CLIENTS).split()[-1]


_kind = partial(build_kind, packages=_PACKAGES, files=_FILES, boot=_BOOT)
_RIGHT, _WRONG = ({unit: pair[index] for unit, pair in DIRECTORIES.items()} for index in (0, 1))
INDIRECT = _kind("indirect", _RIGHT | {DYNAMIC: DYNAMIC_DIRECTORY})
MISDIRECTED = _kind("misdirected", _WRONG, errors=frozenset({NOT_ON_STORE}))
