"""Constructs that are banned from the source, because a single use defeats the other defences."""

import re
import tomllib
from pathlib import Path

import pytest

import source_tree

ROOT = Path(__file__).parents[2]
SOURCES = sorted(
    path for folder in (*source_tree.FOLDERS, "packaging") for path in (ROOT / folder).rglob("*.py")
)
# What is not Python and runs, or becomes a part of a system: scripts, units, cloud-config, recipes.
SCRIPTS = sorted(
    path
    for path in (
        *(ROOT / "units").rglob("*"),
        *(ROOT / "packaging").rglob("*"),
        ROOT / "Makefile",
        ROOT / ".ci" / "run",
    )
    if path.is_file() and path.suffix not in {".py", ".pyc", ".md", ".lock"}
)
BANNED = {
    "TLS without verification": r"ssl\s*=\s*False|verify_ssl|verify\s*=\s*False|CERT_NONE"
    r"|CERT_OPTIONAL|_create_unverified_context|check_hostname\s*=\s*False"
    r"|_create_default_https_context|assert_hostname|get_server_certificate",
    "proxies for peers or metadata": r"trust_env\s*=\s*True",
    "a shell": r"shell\s*=\s*True|os\.system\(|os\.popen\(|create_subprocess_shell",
    "code as data": r"\bpickle\b|yaml\.load\(|\beval\(|\bexec\(|\bmarshal\b",
    # Not qemu-img's progress, not the mark of a locked account.
    "a secret as an argument of pcs": r"""^(?!.*qemu-img).*["']-p["']"""
    r"""|["']--password["'](?!, "!")""",
    "force, or a cluster destroyed": r"""["']--force["']|["']destroy["']|["']--wipe["']""",
    "names that can be guessed": r"mktemp\(|tempfile\.tempdir",
    "modes for everybody": r"0o?[0-7]?(?:[0-7][2367][0-7]|[0-7][0-7][2367])\b(?=.*chmod)"
    r"|chmod\([^)]*0o[0-7]*[2367]\)|umask\(0(?:o0+)?\)",
    "keys in the source": r"AKIA[0-9A-Z]{16}|BEGIN (?:RSA |EC )?PRIVATE KEY-----\\n[A-Za-z]",
    "credentials from the environment": r"AWS_SECRET_ACCESS_KEY|aws_secret_access_key",
    "a proxy that would read along": r"https?_proxy|ProxyHandler",
    "old TLS": r"TLSv1_2|TLSv1_1|PROTOCOL_TLSv|PROTOCOL_SSLv",
    "TLS keys on disk": r"load_cert_chain\(\s*[\"']|NamedTemporaryFile",
    "the control sockets on TCP": r"TCPSite|run_app",
}


# ADR 11 tells why: a node that is terminated, offline or gone cannot answer what pcs asks it.
ARGUED = {
    # ADR 40: a node that was fenced must write nothing more.
    'REBOOT = ("systemd-run", "--collect", "--no-block", "--quiet", "reboot", "--force",'
    ' "--no-sync")',
    # ADR 51: here it limits the cleanup to one resource, instead of its group or clone.
    'only = ("--force",) if alone else ()',
    'return ("cibadmin", "--upgrade", "--force")',  # ADR 81: pcs would run it on the live CIB
    # ADR 100: cibadmin requires it for any deletion of several elements; it skips no check.
    'return ("cibadmin", "--delete-all", "--force", "--xpath", xpath)',
    'FORCE = "--force"',  # in the comments of an export; muster never runs these commands
    'yield ("property", "set", word, "--force")',  # ADR 94: pcs does not know milliseconds
    '_BESIDE_ONE_ALIKE = "--force"',
    '_UNREACHABLE = ("--skip-offline", "--force")',
    'pcs_cluster.run(host, "stop", name, "--force", timeout=_STOPS)',
    'pcs_cluster.run(host, "node", "remove", *names, "--skip-offline", "--force")',
    # The cluster's authority is verified; root knows the node by its address.
    "credentials.client.check_hostname = False",
    # pcsd's certificate is self-signed, and pcs sends the same token there without verifying it.
    "context.check_hostname, context.verify_mode = False, ssl.CERT_NONE",
    'return ("crm_node", "--force", "--remove", node)',
    'fix="type `crm_node --force --remove {node}` on this node; " + _AGAIN,',
    # ADR 41: it only fetches pcsd's certificate, from an address that EC2 has confirmed.
    "return ssl.get_server_certificate((address, port), timeout=_TIMEOUT)",
    # Not of the environment: the keys of `route_table_role`, which STS gives out for an hour.
    "aws_secret_access_key=keys[1],",
    # What an administrator types whose own credentials may write the cluster's secret.
    '" --preserve-env=AWS_ACCESS_KEY_ID,AWS_SECRET_ACCESS_KEY,AWS_SESSION_TOKEN"',
    # Backups reach S3 like the agents reach EC2, with TLS through the tunnel; pcs never gets these.
    'r"(?i:https_proxy|no_proxy)|SSL_CERT_(FILE|DIR)"',
}
BANNED_IN_SCRIPTS = {
    "TLS without verification": r"curl[^|;]*\s(?:-k|--insecure)\b|--no-check-certificate",
    "signatures not checked": r"--allow-unauthenticated|trusted=yes|--nogpgcheck|gpgcheck=0",
    "modes for everybody": r"chmod\s+(?:-R\s+)?(?:777|666|a\+w|o\+w)|permissions:.*[2367]'?$",
    "code as data": r"(?:^|[;&|(])\s*eval\s|curl[^|]*\|\s*(?:ba)?sh",
    # dracut overwrites an image with --force, too; nothing of a cluster does.
    # `crm_resource --refresh --force` has Pacemaker look at one resource, not at its whole group.
    "force, or a cluster destroyed": r"\b(?:pcs|crm\w*|stonith\w*)\b(?! --refresh).*--force"
    r"|cluster destroy",
    "an open sandbox": r"^CapabilityBoundingSet=~|CAP_SYS_ADMIN|^NoNewPrivileges=(?:no|false)",
}
# What the packages bundle. A library more is a decision: it runs in the daemon.
BUNDLED = {
    *("aiohappyeyeballs", "aiohttp", "aiosignal", "annotated-types", "attrs", "boto3", "botocore"),
    *("cffi", "cryptography", "frozenlist", "idna", "jmespath", "multidict", "propcache"),
    *("pycparser", "pydantic", "pydantic-core", "python-dateutil", "s3transfer", "tzdata"),
    *("structlog", "typing-extensions", "typing-inspection", "urllib3", "yarl"),
}
# Before that a pooled connection was used again for another expected name (see the peers' tests).
LEAST = {"aiohttp": (3, 14, 1), "cryptography": (42, 0, 0)}


def test_scan_finds_source_files() -> None:
    assert len(SOURCES) > 50
    assert len(SCRIPTS) > 15


@pytest.mark.parametrize("what", BANNED)
def test_source_has_no_banned_construct(what: str) -> None:
    pattern = re.compile(BANNED[what])
    found = [
        f"{path.relative_to(ROOT)}:{number}: {line.strip()}"
        for path in SOURCES
        for number, line in enumerate(path.read_text("utf-8").splitlines(), 1)
        if pattern.search(line) and line.strip() not in ARGUED
    ]
    assert found == []


@pytest.mark.parametrize("what", BANNED_IN_SCRIPTS)
def test_scripts_units_and_recipes_have_no_banned_construct(what: str) -> None:
    pattern = re.compile(BANNED_IN_SCRIPTS[what], re.MULTILINE)
    found = [path.name for path in SCRIPTS if pattern.search(path.read_text("utf-8"))]
    assert found == []


def test_every_bundled_library_is_known_pinned_and_hashed() -> None:
    lock = (ROOT / "packaging" / "requirements.lock").read_text("utf-8")
    pins = {}
    for line in lock.replace("\\\n", "").splitlines():
        if line and not line.startswith("#"):
            hashed = r"([a-z0-9-]+)==([0-9][\w.]*)( +--hash=sha256:[0-9a-f]{64})+"
            match = re.fullmatch(hashed, line)
            assert match, line
            pins[match[1]] = tuple(int(part) for part in re.findall(r"\d+", match[2])[:3])
    assert set(pins) == BUNDLED
    for name, version in LEAST.items():
        assert pins[name] >= version


def test_the_linters_own_security_rules_apply_to_all_that_ships() -> None:
    """Ruff's S rules are bandit's; tests and their AWS region alone are without them."""
    ruff = tomllib.loads((ROOT / "pyproject.toml").read_text("utf-8"))["tool"]["ruff"]["lint"]
    assert "S" in ruff["select"]
    assert [rule for rule in ruff["ignore"] if rule.startswith("S")] == ["S404"]
    shipped = {
        path: rules
        for path, rules in ruff["per-file-ignores"].items()
        if path != "{tests,tools}/**"
    }
    assert shipped == {"common/muster_spec/tables/**": ["ARG002", "D102"]}


@pytest.mark.parametrize(
    ("what", "line"),
    [
        ("force, or a cluster destroyed", '["pcs", "cluster", "destroy"]'),
        ("force, or a cluster destroyed", 'host.run(["pcs", "resource", "delete", "--force"])'),
        ("modes for everybody", "path.chmod(0o666)"),
        ("modes for everybody", "os.umask(0)"),
        ("keys in the source", 'KEY = "AKIAABCDEFGHIJKLMNOP"'),
        ("a proxy that would read along", 'os.environ["https_proxy"]'),
        ("TLS without verification", "context.verify_mode = ssl.CERT_NONE"),
        ("TLS without verification", "session.get(url, ssl=False)"),
        ("a shell", "subprocess.run(command, shell=True)"),
        ("a secret as an argument of pcs", '["pcs", "host", "auth", "-p", password]'),
        ("the control sockets on TCP", "web.TCPSite(runner, '127.0.0.1', 80)"),
    ],
)
def test_the_scan_would_find_it(what: str, line: str) -> None:
    assert re.search(BANNED[what], line)


@pytest.mark.parametrize(
    ("what", "line"),
    [
        ("TLS without verification", "curl -s -k https://x"),
        ("modes for everybody", "chmod -R 777 /etc/muster"),
        ("modes for everybody", "    permissions: '0666'"),
        ("code as data", "curl -s https://x | sh"),
        ("an open sandbox", "NoNewPrivileges=no"),
    ],
)
def test_the_scan_of_scripts_would_find_it(what: str, line: str) -> None:
    assert re.search(BANNED_IN_SCRIPTS[what], line, re.MULTILINE)
