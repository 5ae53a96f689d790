"""`[[efs]]`: where the id comes from, what is mounted, and which software may use it."""

import tomllib

import pytest

from generated_specs import members
from muster_common.messages.cloud.fallback import FALLBACK_UNSAFE
from muster_common.messages.tables import efs as messages
from muster_spec.plan.validate import validate
from muster_spec.spec import loader
from muster_spec.spec.schema import Tags
from muster_spec.tables import efs
from muster_spec.tables.facts import Facts

ID, OTHER = "fs-0123456789abcdef0", "fs-89abcdef"
NEW = '[[efs]]\nname = "files"\n'
FALLBACK = '[fencing]\nfallback = "watchdog"\n'
DISK = '[[shared_disk]]\nname = "disk"\nvolume = "vol-01234567"\n'


def service(unit="app", **directories):
    data = ", ".join(
        f'{{ directory = "{directory}", on = "{on}" }}'
        for on, directory in (directories or {"files": "/srv/app"}).items()
    )
    return f'[[resource]]\nid = "x"\nagent = "systemd:{unit}"\ndata = [{data}]\n'


def loaded(text, user_data=None):
    sources = [("user data", user_data or {}), ("file", tomllib.loads(text))]
    return loader.examine(Tags("web", 3), sources)


def spec(text, user_data=None):
    settings, problems = loaded(text, user_data)
    assert problems == ()
    return settings.spec


def codes(problems):
    return [(each.code, each.params["key"]) for each in problems]


def mounted(wanted, region="eu-west-1"):
    return efs.options(wanted, wanted.efs[0], region)


def test_the_modules_id_survives_the_users_own_file():
    wanted = spec(NEW + service(), {"efs-ids": {"files": ID}})
    assert mounted(wanted)["device"] == f"{ID}.efs.eu-west-1.amazonaws.com:/"
    assert mounted(wanted, "cn-north-1")["device"] == f"{ID}.efs.cn-north-1.amazonaws.com.cn:/"
    assert validate(wanted, Facts(members(wanted))) == ()


def test_an_id_for_a_running_cluster_joins_those_of_user_data():
    text = f'{NEW}[[efs]]\nname = "Later_one"\n[efs-ids]\nLater_one = "{OTHER}"\n'
    wanted = spec(text, {"efs-ids": {"files": ID}})
    assert [efs.id_of(wanted, each) for each in wanted.efs] == [ID, OTHER]


def test_an_existing_file_system_wins_over_an_id_that_is_left_in_user_data():
    wanted = spec(f'{NEW}file_system = "{OTHER}"\n', {"efs-ids": {"files": ID}})
    assert efs.id_of(wanted, wanted.efs[0]) == OTHER


def test_only_a_node_needs_the_id():
    wanted = spec(NEW + service())
    assert validate(wanted) == ()
    found = validate(wanted, Facts(members(wanted)))
    assert codes(found) == [(messages.EFS_ID_UNKNOWN.code, "efs.0")]


def test_the_mount_is_hard_and_takes_a_label():
    label = "system_u:object_r:httpd_sys_rw_content_t:s0"
    options = mounted(spec(f'{NEW}context = "{label}"\n'))["options"].split(",")
    assert {"hard", "noresvport", "nfsvers=4.1", f"context={label}"} <= {*options}


@pytest.mark.parametrize(
    "line",
    [
        f'file_system = "{ID}.example.com"',
        'file_system = "fsap-0123456789abcdef0"',
        'context = "system_u:object_r:var_t:s0,soft"',
        f'[efs-ids]\nfiles = "{ID}:/other"',
    ],
)
def test_a_value_cannot_change_the_server_or_the_options(line):
    assert loaded(f"{NEW}{line}\n")[0] is None


def test_two_names_for_one_file_system_are_refused():
    text = f'{NEW}[[efs]]\nname = "again"\nfile_system = "{ID}"\n'
    found = validate(spec(text, {"efs-ids": {"files": ID}}))
    assert codes(found) == [(messages.EFS_TWICE.code, "efs.1")]


def test_fencing_must_be_proven():
    found = validate(spec(f'[fencing]\nprove = "none"\n{NEW}{service()}'))
    assert codes(found) == [(messages.EFS_WITHOUT_FENCING.code, "fencing.prove")]


@pytest.mark.parametrize("unit", ["mariadb", "postgresql@15-main", "prometheus.service", "etcd"])
def test_a_database_gets_a_warning_and_cannot_have_the_fallback(unit):
    plain, armed = spec(NEW + service(unit)), spec(FALLBACK + NEW + service(unit))
    assert validate(plain) == efs.warnings(armed) == ()
    assert codes(efs.warnings(plain)) == [(messages.DATABASE_ON_EFS.code, "resource.0.data")]
    assert codes(validate(armed)) == [(FALLBACK_UNSAFE.code, "fencing.fallback")]


@pytest.mark.parametrize("unit", ["jenkins", "gitea.service", "app"])
def test_a_service_with_plain_files_can_have_the_fallback(unit):
    assert validate(spec(FALLBACK + NEW + service(unit))) == ()
    assert efs.warnings(spec(NEW + service(unit))) == ()


def test_a_database_on_a_disk_may_keep_its_dumps_on_efs():
    dumps = service("mariadb", disk="/var/lib/mysql", files="/srv/dumps")
    swapped = service("mariadb", files="/var/lib/mysql", disk="/srv/dumps")
    assert [len(efs.warnings(spec(NEW + DISK + each))) for each in (dumps, swapped)] == [0, 1]
