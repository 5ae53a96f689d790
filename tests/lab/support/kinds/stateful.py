"""MariaDB, Redis, nginx and a container with a second Redis, each with its data on one store."""

import debian_services
import mariadb
from clusters import MODPROBE, Cluster, Kind
from muster_demo.cluster import PRIVATE

CONTAINER, VOLUME = "container-queue", "/srv/queue"
_FOUNDED = f"""[cluster]
name = "stateful"
size = 2

[[shared_disk]]
name = "data"
create = {{ size = 4, iops = 100, format = "xfs" }}

[[address]]
private_ip = "{PRIVATE}"
group = "front"
with = "mariadb"

[[resource]]
id = "mariadb"
agent = "systemd:mariadb"
health = "{mariadb.HEALTH}"
data = {{ directory = "{mariadb.DIRECTORY}", on = "data" }}

[[resource]]
id = "redis-server"
agent = "systemd:redis-server"
health = "redis-cli -e ping"
data = {{ directory = "/var/lib/redis", on = "data" }}

[[resource]]
id = "nginx"
agent = "systemd:nginx"
health = "http://localhost/"
data = {{ directory = "/var/www", on = "data" }}
"""
SPEC = f"""{_FOUNDED}
[[resource]]
id = "{CONTAINER}"
agent = "systemd:{CONTAINER}"
health = "redis-cli -e -p 6380 ping"
data = {{ directory = "{VOLUME}", on = "data" }}
"""
_FILES = {
    "/etc/mysql/mariadb.conf.d/91-logs.cnf": """[mariadbd]
log-error = /var/log/mysql/error.log
general-log
general-log-file = /var/log/mysql/mysql.log
""",
    "/etc/nginx/conf.d/uploads.conf": """proxy_cache_path /var/cache/nginx keys_zone=pages:1m;
server {
    listen 8080;
    root /var/www/uploads;
    dav_methods PUT;
    location /cached {
        proxy_pass http://127.0.0.1/;
        proxy_cache pages;
        proxy_cache_valid 1s;
    }
}
""",
    f"/etc/systemd/system/{CONTAINER}.service.d/scope.conf": """[Service]
ExecStartPost=/usr/local/bin/container-scope queue
""",
}
_BOOT = f"""
install -d -o mysql -g adm /var/log/mysql
install -d -o www-data /var/www/uploads
mkdir -p {VOLUME}
"""
_IMPORT_IMAGE = """
libraries=$(ldd /usr/bin/redis-server | grep -o '/[^ ]*')
tar --create --dereference /usr/bin/redis-server $libraries | podman import - redis
"""
# It makes MariaDB sort on disk, Redis fork and rename, and nginx buffer a body and cache a page.
LOAD = """
mariadb app -e 'set tmp_memory_table_size = 1024;
    select md5(seq) as digest, count(*) from seq_1_to_5000 group by digest' > /dev/null
for port in 6379 6380; do redis-benchmark -q -p $port -t set -n 500 -r 10000 > /dev/null; done
redis-cli bgsave
redis-cli -p 6380 bgrewriteaof
head -c 200000 /dev/urandom > /run/upload
curl -fsS --limit-rate 200k --upload-file /run/upload "http://127.0.0.1:8080/$(date +%s)"
curl -fsS http://127.0.0.1:8080/cached > /dev/null
"""


def create_container(cluster, volume=VOLUME):
    """Create the container and its unit on every node; `volume` is a directory or a name."""
    cluster.everywhere(f"""
podman create --replace --name queue --network host --cgroups disabled --volume {volume}:/data \\
    redis /usr/bin/redis-server --port 6380 --dir /data --appendonly yes
podman generate systemd --name queue > /etc/systemd/system/{CONTAINER}.service
systemctl daemon-reload
""")


def _launch(lab):
    cluster = Cluster(lab, lab.launch(STATEFUL.size, **STATEFUL.options))
    lab.wait_boot()
    cluster.everywhere(_IMPORT_IMAGE)
    create_container(cluster)
    cluster.healthy()
    cluster.configure(SPEC)


STATEFUL = Kind(
    "stateful",
    _FOUNDED,
    size=2,
    packages=(*mariadb.PACKAGES, "git", "logrotate", "podman", "redis-server"),
    files=mariadb.FILES | debian_services.PODMAN_FILES | _FILES | MODPROBE,
    boot=_BOOT,
    address=None,
    launch=_launch,
)
