"""Data that would stay behind in a failover: the warnings, and the verdict on a zone."""

import json
import re
import tomllib

import pytest

from muster_common.messages.check import SERVING_LOCAL_DATA
from muster_common.messages.cloud import zone_loss as of_zones
from muster_common.messages.stores import storage as messages
from muster_common.model.api_path import ApiPath
from muster_spec import storage
from muster_spec.spec.loader import of_tables
from muster_spec.zone_loss import Host, Layout, verdicts

SHARED = '[[shared_disk]]\nname = "data"\nvolume = "vol-01234567"\n'
EFS = "files.example:/db"


def resource(name, agent, more='group = "g"'):
    return f'[[resource]]\nid = "{name}"\nagent = "{agent}"\n{more}\n'


def mount(device, directory="/var/lib/mysql", more='group = "g"', name="data", **options):
    pairs = {"device": device, "directory": directory, **options}.items()
    written = ", ".join(f"{key} = {json.dumps(value)}" for key, value in pairs)
    return resource(name, "ocf:heartbeat:Filesystem", f"{more}\noptions = {{ {written} }}")


def spec(*parts):
    head = '[cluster]\nname = "shop"\nsize = 3\n[fencing]\nfallback = "watchdog"\n'
    return of_tables(tomllib.loads(head + "".join(parts)))


def codes(*parts):
    return [each.code for each in storage.warnings(spec(*parts))]


def verdict(*parts):
    hosts = tuple(Host(zone, zone, api=ApiPath(f"nat-{zone}", zone)) for zone in "abc")
    first = verdicts(spec(*parts), Layout(hosts))[0]
    return first.survives, [gap.problem.code for gap in first.gaps]


DB, APP = resource("db", "systemd:mariadb"), resource("app", "systemd:shop")
LONE_DB, LONE_MOUNT = resource("db", "systemd:mariadb", ""), mount(EFS, more="")
ORDER = '[[constraint]]\ntype = "order"\nfirst = "data"\nthen = "db"\n'
COLOCATION = '[[constraint]]\ntype = "colocation"\nresource = "db"\nwith = "data"\n'


@pytest.mark.parametrize(
    "device",
    ["/dev/nvme1n1", "/dev/xvdf", "/dev/vg/data", "/dev/md0", "LABEL=data", "-U 1234", "-Ldata"],
)
def test_a_disk_that_each_node_has_for_itself_does_not_survive(device):
    assert verdict(mount(device), DB) == ("no", [messages.DISK_NOT_SHARED.code])


def test_a_bind_mount_is_as_shared_as_its_source():
    bound = mount("/srv/db", options="rw,bind")
    assert codes(bound, DB) == [messages.DISK_NOT_SHARED.code]
    assert codes(mount(EFS, "/srv", name="efs"), bound, DB) == []


@pytest.mark.parametrize(
    "agent",
    [
        "systemd:valkey-server",
        "systemd:jenkins.service",
        "systemd:postgresql@15-main",
        "systemd:postgresql-16",
        "service:mysql",
        "ocf:heartbeat:mysql",
    ],
)
def test_a_known_store_without_a_mount_does_not_survive(agent):
    assert verdict(resource("db", agent)) == ("no", [SERVING_LOCAL_DATA.code])


def test_the_mount_of_another_service_does_not_count():
    other = mount(EFS, "/srv/www"), APP
    assert codes(*other, LONE_DB) == [SERVING_LOCAL_DATA.code]


def test_any_other_unit_survives_with_a_note_about_its_files():
    assert codes(APP) == []
    assert verdict(APP) == ("yes", [of_zones.LOCAL_FILES_STAY.code])


@pytest.mark.parametrize(
    "parts",
    [
        (DB, mount(EFS)),
        (DB, mount(EFS, "/var/lib/"), APP),
        (DB, resource("data", "systemd:var-lib-mysql.mount")),
        (APP, mount(EFS, "/srv/shop")),
        (mount(EFS, more="clone = true"), LONE_DB),
        (LONE_MOUNT, LONE_DB, COLOCATION),
    ],
)
def test_a_service_that_can_start_before_its_mount(parts):
    assert codes(*parts) == [messages.MOUNT_LATE.code]


def test_an_order_alone_does_not_keep_a_service_with_its_mount():
    assert codes(LONE_MOUNT, LONE_DB, ORDER) == [SERVING_LOCAL_DATA.code]


@pytest.mark.parametrize(
    "parts",
    [
        (mount(EFS), DB),
        (mount(EFS, "/srv/db"), DB + 'local_directories = ["/var/lib/mysql"]'),
        (SHARED, mount("{disk:data}"), DB),
        (SHARED, mount("/dev/vg/data"), DB),
        (mount("/dev/drbd0"), DB),
        (LONE_MOUNT, LONE_DB, ORDER, COLOCATION),
        (mount(EFS, more="clone = true"), LONE_DB, ORDER.replace('"data"', '"data-clone"')),
        (mount("/dev/nvme1n1", "/scratch", "clone = true"),),
        (resource("db", "systemd:redis-server", "clone = true"),),
        (resource("vpn", "systemd:openvpn"), mount(EFS), DB),
    ],
)
def test_sound_storage_has_no_warning(parts):
    assert codes(*parts) == []


def test_a_volume_that_is_named_by_its_link_is_in_one_zone():
    link = "/dev/disk/by-id/nvme-Amazon_Elastic_Block_Store_vol01234567"
    assert verdict(mount(link), DB) == ("no", [of_zones.SHARED_DISK.code])


def test_a_network_file_system_is_recognised_without_its_type():
    assert verdict(mount(EFS), DB) == ("unknown", [of_zones.STORAGE_UNKNOWN.code])


DATA = 'group = "g"\ndata = { directory = "/var/lib/mysql", on = "data" }'


def stored(agent, *directories, more=""):
    entries = ", ".join(f'{{ directory = "{each}", on = "data" }}' for each in directories)
    return resource("db", f"systemd:{agent}", f'group = "g"\ndata = [{entries}]\n{more}')


ON_EFS = '[[efs]]\nname = "data"\n'


@pytest.mark.parametrize(
    ("agent", "directory"),
    [
        ("jenkins", "/var/jenkins_home"),
        ("jenkins.service", "/var/lib/jenkins/jobs"),
        ("mariadb", "/var/lib/mariadb"),
        ("mariadb", "/var/lib/mysql-files"),
        ("mongod", "/data/db"),
    ],
)
def test_usual_directory_that_stays_does_not_survive_unless_it_is_declared(agent, directory):
    [warning] = storage.warnings(spec(SHARED, stored(agent, directory)))
    assert verdict(ON_EFS, stored(agent, directory)) == ("no", [warning.code])
    assert warning.code == messages.USUAL_DIRECTORY_STAYS.code
    [advised] = re.findall(r"local_directories = \[.*?]", warning.fix)
    assert codes(SHARED, stored(agent, directory, more=advised)) == []


@pytest.mark.parametrize(
    "parts",
    [
        (stored("mariadb", "/var/log/mysql", "/var/lib/mysql/"),),
        (stored("mongod", "/var/lib/mongo"),),
        (stored("postgresql@15-main", "/var/lib/postgresql/15/main"),),
        (stored("mssql-server", "/var/opt"),),
        (mount(EFS, name="files"), stored("mariadb", "/var/log/mysql")),
        (stored("shop", "/srv/shop"),),
    ],
)
def test_usual_directory_that_follows_has_no_warning(parts):
    assert codes(SHARED, *parts) == []


def test_data_covers_its_own_service_and_no_other():
    db, cache = resource("db", "systemd:mariadb", DATA), resource("cache", "systemd:valkey")
    assert codes(SHARED, db) == []
    [warning] = storage.warnings(spec(SHARED, db, cache))
    assert (warning.code, warning.params["resource"]) == (SERVING_LOCAL_DATA.code, "cache")
    assert 'directory = "/var/lib/valkey"' in warning.fix


@pytest.mark.parametrize("agent", ["systemd:redis-server", "systemd:shop"])
def test_a_service_that_keeps_nothing_says_so_and_survives(agent):
    assert verdict(resource("cache", agent, "data = false")) == ("yes", [])


def test_a_disk_that_nothing_mounts_or_formats_does_not_count():
    assert codes(SHARED, DB) == codes(SHARED, DB + "data = []") == [SERVING_LOCAL_DATA.code]
    assert codes(SHARED, resource("db", "ocf:heartbeat:oracle")) == []
    new = '[[shared_disk]]\nname = "data"\ncreate = { size = 4, iops = 100 }\n'
    db = resource("db", "systemd:mariadb", DATA)
    assert codes(new, db) == [messages.DISK_UNFORMATTED.code]
    assert codes(new.replace("100", '100, format = "xfs"'), db) == []
