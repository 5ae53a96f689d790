"""A name such as "cache" or "log" excuses a file only if the service treats it that way."""

import os

import pytest

from muster_common.model.reports.local_data import Cause
from observed_node import ACCOUNT, observed_node

pytestmark = pytest.mark.skipif(os.geteuid() != 0, reason="needs namespaces")

STORED, OWN, CACHE = "/srv/stored", "/var/lib/vendor", "/var/cache/vendor"
LOGS, TEMPORARY = "/var/log/vendor", "/var/tmp/vendor"
USE = f"echo rows > {STORED}/rows"
BINARY = r"printf '\0\0\0\5order'"
DIGEST = "$(date +%N | md5sum | cut -c-32)"


@pytest.fixture
def node(tmp_path):
    with observed_node(tmp_path) as node:
        for index, directory in enumerate((OWN, CACHE, LOGS, TEMPORARY)):  # on a real disk
            node.sh(f"install -d -o {ACCOUNT} /home/{index} {directory}")
            node.sh(f"mount --bind /home/{index} {directory}")
        node.sh("mount -t tmpfs tmpfs /home; chmod 1777 /tmp")
        node.mount(STORED)
        yield node


def repeat(node, script):
    """Return the reports after the service has run a script before each of some looks."""
    for _ in range(6):
        node.tell(f"sleep .02; {script}")
        reports = node.turns(1)
    return reports


@pytest.mark.parametrize(
    ("script", "directory"),
    [
        (f"echo x > {CACHE}/example.jnl", CACHE),
        (f"exec 3<>{CACHE}/orders.db; echo x >&3", CACHE),
        (f"mkdir {OWN}/cache; echo x > {OWN}/cache/orders", f"{OWN}/cache"),
        (f"mkdir {OWN}/sessions; echo x > {OWN}/sessions/anna", f"{OWN}/sessions"),
        (f"echo x > {OWN}/orders.cache", OWN),
        (f"echo x > {TEMPORARY}/orders", TEMPORARY),
        ("mkdir /tmp/kafka-logs; echo x > /tmp/kafka-logs/00000000.log", "/tmp/kafka-logs"),
        (f"echo x > {OWN}/orders.tmp", OWN),
        (f"{BINARY} > {OWN}/log.1", OWN),
        (f"{BINARY} > {LOGS}/bin.000001", LOGS),
        (f"seq 9000 > {OWN}/orders.lock", OWN),
    ],
)
def test_doubtful_file_is_a_question_that_one_answer_ends(node, script, directory):
    node.start(script)
    assert node.turns(6) == {directory: Cause.BESIDE}
    node.configure(local=[directory])
    assert node.turns(6) == {}


@pytest.mark.parametrize(
    "script",
    [
        f"echo page > {CACHE}/{DIGEST}",
        f"mkdir -p /tmp/pages; echo page > /tmp/pages/{DIGEST}",
        f"echo line >> {LOGS}/trace; echo line >> {OWN}/app.log",
        f"echo line >> {LOGS}/audit.log; sync {LOGS}/audit.log",
        f"truncate -s 100 {OWN}/app.log; echo line >> {OWN}/app.log",
        f"echo line | gzip > {LOGS}/app.log.2.gz",
        f"rm -f {TEMPORARY}/*; echo x > {TEMPORARY}/upload$(date +%N)",
        f"echo $$ > {OWN}/app.pid; sync {OWN}/app.pid",
        f"exec 3<>{OWN}/prng_exch; echo x >&3",
    ],
)
def test_real_cache_log_or_temporary_file_raises_nothing(node, script):
    node.start(USE)
    assert repeat(node, script) == {}


@pytest.mark.parametrize(
    ("file", "directory", "cause"),
    [
        (f"{CACHE}/journal", CACHE, Cause.STORE_UNUSED),
        (f"{TEMPORARY}/journal", TEMPORARY, Cause.STORE_UNUSED),
        (f"{CACHE}/{DIGEST}", CACHE, Cause.BESIDE),
        (f"{LOGS}/orders", LOGS, Cause.BESIDE),
        (f"{OWN}/orders.log", OWN, Cause.BESIDE),
        (f"{OWN}/orders.lock", OWN, Cause.BESIDE),
    ],
)
def test_file_that_the_service_syncs_is_reported_whatever_its_name(node, file, directory, cause):
    node.start(":")
    assert repeat(node, f"file={file}; echo order >> $file; sync $file") == {directory: cause}


def test_log_that_is_open_for_synchronous_writes_is_a_question(node):
    opened = f"os.open('{LOGS}/orders.log', {os.O_CREAT | os.O_WRONLY | os.O_SYNC})"
    code = f"import os, time; os.write({opened}, b'x'); time.sleep(600)"
    node.start(f'python3 -c "{code}" & until [ -s {LOGS}/orders.log ]; do sleep .05; done')
    assert node.turns() == {LOGS: Cause.BESIDE}


@pytest.mark.parametrize("flags", [os.O_WRONLY, os.O_RDWR | os.O_SYNC])
def test_open_file_in_a_units_private_tmp_raises_nothing(node, flags):
    private = "/tmp/systemd-private-0-app.service-a/tmp"
    setup = f'install -d -m 1777 {private}; mount --bind {private} /tmp; exec "$@"'
    opened = f"os.open('/tmp/scratch', {os.O_CREAT | flags})"
    code = f"import os, time; os.write({opened}, b'x'); time.sleep(600)"
    script = f'{USE}; python3 -c "{code}" & until [ -s /tmp/scratch ]; do sleep .05; done'
    node.start(script, prefix=["unshare", "--mount", "sh", "-ec", setup, "sh"])
    assert node.turns(6) == {}


def test_cache_that_grows_ahead_of_its_writes_is_not_taken_for_synced(node):
    node.start(f"{USE}; exec 3<>{CACHE}/index")
    assert repeat(node, f"truncate -s +1M {CACHE}/index; echo x >&3") == {CACHE: Cause.BESIDE}


def test_cache_of_the_package_manager_is_not_the_services(node):
    node.configure(agent='class="systemd" type="apt-proxy"')
    node.start(USE, account=0)
    node.sh("mkdir /var/cache/apt; echo x > /var/cache/apt/pkgcache.bin; sync /var/cache/apt/*")
    assert node.turns(6) == {}


def test_large_cache_does_not_delay_the_search(node):
    node.start(f"cd {CACHE}; for a in $(seq 20); do mkdir $a; (cd $a; seq 400 | xargs touch); done")
    node.turns(3)
    node.tell(f"mkdir -p {OWN}/a/b/c; echo rows > {OWN}/a/b/c/rows")
    assert node.turns(2) == {OWN: Cause.STORE_UNUSED}


def test_temporary_file_that_outlasts_the_stop_is_a_question(node):
    node.start(f"{USE}; trap 'echo rows > {OWN}/orders.tmp' EXIT")
    assert node.turns() == {}
    node.stop()
    assert node.turns() == {OWN: Cause.BESIDE}


def test_queue_whose_files_no_look_sees_is_a_question(node):
    node.start(f"{USE}; mkdir {OWN}/incoming")
    assert node.turns() == {}
    node.tell(f"sleep .02; echo mail > {OWN}/incoming/1; rm {OWN}/incoming/1")
    assert node.turns() == {OWN: Cause.BESIDE}


def test_chroot_on_a_volume_of_its_own_is_no_container(node):
    code = f"import os, time; os.chroot('{OWN}'); open('/mail', 'w').write('x'); time.sleep(600)"
    wait = f"until [ -s {OWN}/mail ]; do sleep .05; done"
    node.start(f'cd {OWN}; python3 -c "{code}" & {wait}', account=0)
    assert node.turns() == {OWN: Cause.STORE_UNUSED}


def test_seed_on_the_store_shows_that_its_directory_is_used(node):
    node.start(f"echo x > {STORED}/prng_exch")
    assert (node.turns(), node.warnings()) == ({}, {})


def test_question_ends_as_soon_as_its_file_is_deleted(node):
    node.start(f"{USE}; echo x > {OWN}/dump")
    assert node.turns() == {OWN: Cause.BESIDE}
    node.sh(f"rm {OWN}/dump")
    assert (node.turns(1), node.turns(6)) == ({}, {})


@pytest.mark.parametrize(("command", "expected"), [("cat", {OWN: Cause.KEPT}), ("ls", {})])
def test_file_of_an_earlier_run_is_a_question_once_it_is_read_back(node, command, expected):
    node.sh(f"setpriv --reuid={ACCOUNT} sh -c 'echo x > {OWN}/orders'; sleep .1")
    node.start(f"{USE}; {command} {OWN}/orders > /dev/null")
    assert node.turns() == expected


@pytest.mark.parametrize(("boot", "expected"), [("2 days ago", [Cause.KEPT]), ("now", [])])
@pytest.mark.parametrize("key", ["/etc/vendor/host_key", "/etc/ssl/private/shop.key"])
def test_key_is_a_question_unless_it_has_come_with_the_image(node, key, boot, expected):
    node.sh("mkdir -p /etc/vendor /etc/ssl/private; echo 0 > /etc/machine-id")
    node.sh(f"echo 'key = {key}' > /etc/vendor/app.conf; echo x > {key}")
    node.sh(f"touch -d yesterday {key}; touch -d '{boot}' /etc/machine-id")
    node.start(USE)
    assert [*node.turns().values()] == expected


def test_users_files_stay_reported_if_another_node_makes_the_first_copy(node):
    node.start(f"{USE}; echo x > {OWN}/letter")
    assert node.turns() == {OWN: Cause.BESIDE}
    node.stop()
    node.configure(directories=[STORED, OWN])
    assert node.turns() == {OWN: Cause.LEFT_BEHIND}
