"""What people type for a check or a unit works, or is reported with its cause."""

import socket
import tomllib

import pytest

from generated_specs import problems
from muster_check import checker
from muster_common.health import commands as health_commands
from muster_common.health import probes as health_probes
from muster_common.health.checks import Target, shell_for
from muster_common.messages import services as messages
from muster_common.redaction import command_line
from muster_spec.spec import loader
from muster_spec.tables.data import stores
from typed_specs import loaded, pcs_lines, service, with_check

URL = "http://localhost:8080/"
BALANCER = (
    'group = "networking-group"\n[[address]]\nkind = "balancer"\nport = 80\ntarget_port = 8080'
)


def report(text):
    return checker.check(text.encode(), "muster.toml", checker.Given(), build=False)


def assert_refused_only_when_new(text, message):
    found = report(text)
    assert [each.code for each in found.problems if each.severity == "error"] == [message.code]
    assert [each.code for each in loaded(text).mistakes] == [message.code]  # prevents a founding
    assert problems(loaded(text).spec) == ()  # would prevent a join
    assert found.for_running_cluster().valid


@pytest.mark.parametrize(
    "check",
    [
        *("http://0.0.0.0:8080", f"curl -fsS {URL} || exit 1", f"curl -fs {URL} &>/dev/null"),
        *(f"curl -s {URL} | grep -q UP", f"curl -s {URL} | jq -e .up", f"wget -qO- {URL}"),
        *(f'[ "$(curl -s {URL})" = ok ]', f"curl -f {URL} && echo ok", "redis-cli -e ping"),
        *("mysqladmin -P3306 --protocol=tcp ping", 'redis-cli -e -a "$(cat /etc/a)" ping'),
        *("pg_isready -p5432", ": </dev/tcp/localhost/80", "/opt/shop/check", "check.sh"),
        *("a || exit 1; exit 0", "set -o pipefail; a | cat", "if a; then true; else false; fi"),
        *(f"curl -f '{URL}?a=1&b=2'", f"curl -f {URL}?a=1\\&b=2", f"curl -f {URL}&&a", "a 2>&1"),
        *("a & b; wait $!", "a # b & c"),
        *("a # it's fine", "http --check-status :8080", "[ -S /run/a,b ]"),
    ],
)
def test_sound_check_reaches_pcs_without_a_remark(check):
    assert report(with_check(check)).problems == ()
    assert f" health={check} " in pcs_lines(with_check(check))[0]


@pytest.mark.parametrize(
    "check",
    [
        *("localhost/health", "localhost", "127.0.0.1/up", "shop.example.com/up", "[::1]/up"),
        *("GET /health", "/", "/up?full=1", "8080/tcp", "http//localhost", "'http://localhost/'"),
        *("CMD curl -f x", "CMD-SHELL a", "HEALTHCHECK --interval=5s CMD a", '["CMD", "a"]'),
        *("yes", "True", "http", "disabled", "grep 'a", "a ||"),
    ],
)
def test_check_that_can_never_pass_is_refused(check):
    assert_refused_only_when_new(with_check(check), messages.HEALTH_CANNOT_PASS)


@pytest.mark.parametrize(
    "check",
    [
        *("mariadb-admin -umonitor -pTulip7 ping", "docker exec db mysql -p'Tulip7 x' -e 'do 1'"),
        *("redis-cli -a Tulip7 ping", "REDISCLI_AUTH=Tulip7 redis-cli ping", "sqlcmd -P Tulip7"),
        *("curl -fsu me:Tulip7 x", "curl -H 'Authorization: Bearer Tulip7' x", "mongosh -p Tulip7"),
    ],
)
def test_password_is_refused_and_never_shown(check):
    text = with_check(check)
    assert_refused_only_when_new(text, messages.HEALTH_HAS_PASSWORD)
    shown = (
        report(text).problems,
        loader.public(loaded(text).spec),
        command_line([f"health={check}"]),
    )
    assert "Tulip7" not in repr(shown)
    assert checker.check_layers(checker.load_layers(tomllib.loads(text), None), "spec").valid


@pytest.mark.parametrize(
    "check",
    [
        *(f"curl -s {URL}", f"timeout 2 /usr/bin/curl {URL} || exit 1", f"sh -c 'curl {URL}'"),
        *("redis-cli ping", f"wget -q {URL}", "/actuator/health", True, "a || true", "a; exit 0"),
        *("a && echo up || echo down", "a | head -1 || exit 1", "a | jq .status", "a &"),
        *("pgrep nginx", "systemctl -q is-active nginx", "nc -zv localhost 80", "ping localhost"),
        *(f"curl -f {URL}?a=1&b=2", "curl -f localhost/up?a&b", f"curl -f {URL};jsessionid=1"),
        *(f"sh -c 'curl -f {URL}?a=1&b=2'", f"wget -qO- {URL}?a=1&b=2 | grep -q UP", "a & b"),
        *("docker exec -it db a", "sh -c 'a &>/dev/null'", "a \N{EN DASH}f"),
    ],
)
def test_unreliable_check_gets_a_warning(check):
    [problem] = report(with_check(check)).problems
    assert (problem.code, problem.line) == (messages.HEALTH_UNRELIABLE.code, 6)


@pytest.mark.parametrize("check", [URL, "tcp://127.0.0.1:8080", f"curl -f {URL}"])
def test_target_port_of_the_service_is_refused(check):
    assert_refused_only_when_new(with_check(check) + BALANCER, messages.TARGET_PORT_OF_SERVICE)
    assert report(with_check(check.replace("8080", "80")) + BALANCER).problems == ()


@pytest.mark.parametrize(
    ("file", "meant"),
    [("shop.container", "shop,"), ("shop.pod", "shop-pod,"), ("compose.yaml", "the unit")],
)
def test_file_name_in_place_of_a_unit_gets_a_warning(file, meant):
    keys = f'health = "{URL}"\ndata = []'
    [problem] = report(service(keys, f"systemd:{file}")).problems
    assert (problem.code, f"name {meant}" in problem.fix) == (messages.UNIT_NAMES_FILE.code, True)
    assert report(service(keys, f"systemd:{file}.service")).problems == ()


def test_data_counts_towards_the_limit_of_resources():
    def spec(count, edition=None):
        entries = ", ".join(f'{{ directory = "/srv/{n}", on = "d" }}' for n in range(count))
        disk = '[[shared_disk]]\nname = "d"\nvolume = "vol-0123456789abcdef0"'
        return service(f"data = [{entries}]\n{disk}", edition=edition)

    largest = loaded(spec(248))
    assert (largest.mistakes, len(stores.primitives(largest.spec))) == ((), 498)
    assert_refused_only_when_new(spec(249), messages.TOO_MANY_DIRECTORIES)
    assert_refused_only_when_new(spec(249, 4), messages.TOO_MANY_DIRECTORIES)


@pytest.mark.parametrize("unit", ["shop.target", "shop.slice", "srv.automount"])
def test_unit_of_another_kind_is_refused(unit):
    assert_refused_only_when_new(service(agent=f"systemd:{unit}"), messages.UNIT_KIND_UNSUPPORTED)


@pytest.mark.parametrize(
    ("lines", "typed", "number"),
    [
        ("[auto-scaling]\njoin_timeout_s =", '"30m"', 1800),
        ("[corosync.totem]\nconsensus =", '"5s"', 5000),
        ('health.check = "a"\nhealth.timeout =', "2.0", 2),
    ],
)
def test_duration_equals_its_number(lines, typed, number):
    settings = loaded(service(f"{lines} {typed}"))
    assert (settings.digest, settings.mistakes) == (loaded(service(f"{lines} {number}")).digest, ())


@pytest.mark.parametrize(
    "command",
    [
        "{} &>/dev/null",
        "[[ {} = true ]]",
        "[ {} == true ]",
        "grep -q true <<< {}",
        "set -o pipefail;{}|cat",
    ],
)
def test_command_with_bash_syntax_passes_and_fails(command):
    health_probes.run(Target(command.format("true")), 30)
    with pytest.raises(health_probes.CheckError):
        health_probes.run(Target(command.format("false")), 30)


def test_dev_tcp_follows_the_listener():
    with socket.socket() as server:
        server.bind(("127.0.0.1", 0))
        target = Target(f": </dev/tcp/127.0.0.1/{server.getsockname()[1]}")
        with pytest.raises(health_probes.CheckError):
            health_probes.run(target, 30)
        server.listen()
        health_probes.run(target, 30)


@pytest.mark.parametrize("command", ["a | jq -e '.b == 1'", "grep 'ok $'", 'a "\\" &>"', "a 2>&1"])
def test_posix_command_keeps_its_shell(command):
    assert shell_for(command) == "/bin/sh"


@pytest.mark.parametrize(
    ("command", "needed"),
    [
        ("A=1 timeout -k 1 2 a | b || exit 1", "timeout a b"),
        ("cd /opt && ./a && $B", ""),
        ("curl x || wget x", ""),
        (". /etc/profile; a", ""),
        ("[[ a = b && c = d ]]", ""),
        ("if command -v a; then a; fi", ""),
        ("sudo -u db a", "sudo"),
    ],
)
def test_only_indispensable_programs_are_required(command, needed):
    assert [*health_commands.programs(command)] == needed.split()


@pytest.mark.parametrize(
    ("keys", "codes"),
    [
        ("", ["spec-auto-scaling-off"]),
        ("join_timeout_s = 1800", ["spec-auto-scaling-off"]),
        ("join_timeout_s = 1800\nenabled = false", []),
        ("enabled = true", []),
    ],
)
def test_auto_scaling_without_enabled_gets_a_warning(keys, codes):
    found = report(f'[cluster]\nname = "shop"\n[auto-scaling]\n{keys}\n')
    assert [each.code for each in found.problems] == codes
    assert found.valid
