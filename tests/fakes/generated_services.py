"""Seeded specs and `muster init` commands for services, correct or not, as people write them.

The parts are drawn independently, and know nothing of muster's rules.
"""

from random import Random

from muster_spec.spec.editions import NEWEST

# A unit -> where its package keeps the data.
UNITS = {
    "mariadb": "/var/lib/mysql",
    "redis-server": "/var/lib/redis",
    "rabbitmq-server": "/var/lib/rabbitmq",
    "postgresql@15-main": "/var/lib/postgresql",
    "gitea": "/var/lib/gitea",
    "grafana-server": "/var/lib/grafana",
    "jenkins.service": "/var/lib/jenkins",
    "slapd": "/var/lib/ldap",
    "nginx": "/var/www",
    "postfix": "/var/spool/postfix",
    "named": "/var/cache/bind",
    "shop": "/opt/shop/state",
    "worker@1": "/home/worker",
    "report.timer": "/var/lib/report",
    "inbox.path": "/var/spool/inbox",
    "run.sh": "/var/lib/run",
    "org.example.build": "/var/lib/example",
}
HOSTS = ("localhost", "localhost", "127.0.0.1", "[::1]", "app.example.com", "10.0.0.90")
CHECKS = (
    *("tcp://{}", "http://{}/health", "https://{}/?a=1&b=2", "curl -fsS http://{}/"),
    *("curl -f 'http://{}/?a=1&b=2'", "curl -f http://{}/?a=1&b=2", "curl -s {} | grep -q UP"),
    *("logger checking & curl -f http://{}/", "/usr/local/bin/check {} >/dev/null 2>&1"),
)
PORTS = (22, 53, 80, 443, 3306, 5432, 5433, 8080, 60000)
DATABASE_OPTIONS = {
    "port": (5432, 5433),
    "directory": ("/var/lib/muster-data/db", "/srv/db"),
    "clients": ("10.0.0.0/16", "10.0.0.0/16 10.8.0.0/24"),
    "min_copies": (1, 2),
    "archive": ("s3://example-archive/db",),
    "extensions": (["pgcrypto"], "pg_stat_statements"),
    "create_roles": (True, False),
    "settings": ("shared_buffers=1GB", {"max_connections": 300}, {"tcp_keepalives_idle": 30}),
}
STORES = (
    ("shared_disk", {"create": {"size": 20, "iops": 300, "format": "xfs"}}),
    ("shared_disk", {"volume": "vol-0123456789abcdef0"}),
    ("efs", {}),
    ("efs", {"file_system": "fs-0123456789abcdef0"}),
)
MIB = 1 << 20


class Draw(Random):
    def one(self, *choices):
        return self.choice(choices)

    def sometimes(self, chance, **keys):
        return keys if self.random() < chance else {}

    def directory(self, unit):
        usual = UNITS[unit]
        name = usual.rpartition("/")[2]
        return self.one(usual, usual, f"{usual}/", f"{usual}/data", f"/srv/{name}", f"/etc/{name}")

    def check(self):
        return self.choice(CHECKS).format(f"{self.choice(HOSTS)}:{self.choice(PORTS)}")


def spec(seed):
    """Return the tables of a spec."""
    draw = Draw(seed)
    edition = draw.one(None, None, NEWEST - 1, draw.randint(1, NEWEST), draw.randint(1, NEWEST))
    cluster = {"name": "web", "size": 3} | ({"edition": edition} if edition else {})
    address = draw.one(
        {"private_ip": "10.0.0.90"},
        {"kind": "overlay", "private_ip": "192.168.9.9", "route_tables": ["rtb-1"]},
        {"kind": "dns", "name": "app.example.com", "hosted_zone": "Z123"},
        *[{"kind": "balancer", "port": draw.choice(PORTS)}] * 3,
    )
    tables = {"cluster": cluster, "address": [address]}
    if "port" in address:
        tables |= draw.sometimes(0.4, fencing={"fallback": "watchdog"})
    if draw.random() < 0.15:
        address |= {"with": "db", "with-role": "Promoted"}
        return tables | {"resource": [_database(draw)]}
    units = draw.sample(list(UNITS), draw.one(1, 1, 2))
    services = [_service(draw, unit, f"s{n}", edition) for n, unit in enumerate(units)]
    if len(services) > 1 and draw.random() < 0.5:
        del services[1]["group"]
    has_new_keys = draw.random() < 0.2
    if any(each.get("data") for each in services):
        kind, store = draw.choice(STORES)
        tables[kind] = [{"name": "data", **store}]
        if has_new_keys and kind == "shared_disk":
            tables[kind][0] |= draw.sometimes(0.5, snapshot_max_age_h=26)
    if has_new_keys:
        _add_keys_of_0_5_0(draw, services[0], units[0])
    return tables | {"resource": services}


def _database(draw):
    names = draw.sample(list(DATABASE_OPTIONS), draw.randint(0, 4))
    return {
        "id": "db",
        "agent": "ocf:muster:postgresql",
        "clone": {"promotable": True, "notify": True},
        "options": {name: draw.choice(DATABASE_OPTIONS[name]) for name in names},
    }


def _service(draw, unit, name, edition):
    service = {"id": name, "agent": f"systemd:{unit}", "group": "networking-group"}
    if edition not in {1, 2} and not unit.endswith((".timer", ".path")):
        check = draw.check()
        service["health"] = draw.one(check, check, {"check": check, "timeout": "5s"}, False)
    if draw.random() < 0.3:
        return service | draw.sometimes(0.3, data=False)
    more = 260 if draw.random() < 0.004 else draw.one(0, 0, 0, 1, 3)
    directories = (draw.directory(unit), *(f"/srv/{name}/{n}" for n in range(more)))
    entries = [{"directory": each, "on": "data"} for each in directories]
    entries[0] |= draw.sometimes(0.15, path=draw.one("/", f"/{name}"))
    return service | {"data": entries}


def _add_keys_of_0_5_0(draw, service, unit):
    service |= draw.sometimes(0.5, local_directories=[draw.directory(unit)])
    for entry in (service.get("data") or [])[:1]:
        entry |= draw.sometimes(0.5, may_be_empty=True)
        service |= draw.sometimes(0.5, fresh_start={entry["directory"]: "2027-01-31"})


def init_command(seed):
    """Return the words of a `muster init` that does not call AWS, and the files that it names."""
    draw = Draw(seed)
    unit = draw.one(*UNITS, "postgresql")
    words, files = ["init", unit, "web"], {}
    if unit in UNITS:
        for _ in range(draw.one(1, 1, 2)):
            words += ["--port", str(draw.one(*PORTS, "80,443", "7000-7009/udp"))]
        for _ in range(draw.one(0, 1, 1, 2)):
            words += ["--data", draw.one(*[draw.directory(unit)] * 4, "none", "/var")]
        words += draw.one([], ["--health", draw.check()])
    words += draw.one([], [], ["--survive-zone-loss"])
    words += draw.one([], ["--packages", "curl,jq"], ["--image", "ami-1"], ["--name", "a_b"])
    if draw.random() < 0.3:
        words += ["--script", "install"]
        start = draw.one("#!/bin/sh\n", "\ufeffset -e\r\n", "\n\ntrue\n")
        files["install"] = (start, draw.one(*[None] * 5, MIB, 130 * MIB))
    return words, files
