"""The user data formats that cloud-init accepts, and muster's expected result for each."""

import gzip
import json
import subprocess
from base64 import b64decode, b64encode
from collections.abc import Mapping
from email.mime.multipart import MIMEMultipart
from email.mime.text import MIMEText
from pathlib import Path
from typing import Any

from muster_lab.client import Lab
from muster_user_data.refusals import Refusal

READER = Path(__file__).with_name("cloud_init_reader.py")
EXAMPLE = Path(__file__).parents[3] / "packaging" / "cloud-init" / "mapping.yaml"

Shape = str | bytes | list[tuple[str, str]]
"""User data, or the texts and types to pass to `cloud-init devel make-mime`."""

ASKED = {"cluster": {"name": "web", "size": 3}, "address": [{"private_ip": "10.0.0.68"}]}
MAPPING = "muster:\n  cluster: {name: web, size: 3}\n  address: [{private_ip: 10.0.0.68}]\n"
CONFIG = f"#cloud-config\n{MAPPING}"
OTHER = "#cloud-config\nmuster: {cluster: {name: other, size: 2}}\n"
PLATFORM = "#cloud-config\ntimezone: UTC\n"
SCRIPT = "#!/bin/sh\necho muster: no\n"
TEMPLATE = "## template: jinja\n"
HANDLER = """#part-handler
def list_types():
    return ["text/x-ours"]

def handle_part(data, ctype, filename, payload):
    pass
"""
PATCH = '[{"op": "add", "path": "/muster", "value": {"cluster": {"size": 5}}}]'
INCLUDE = f"#include\n{EXAMPLE.as_uri()}\n"


def archive(*entries: object) -> str:
    return f"#cloud-config-archive\n{json.dumps(entries)}"


def message(*texts: str, encoding: str = "utf-8", **headers: str) -> bytes:
    """Return an archive that cloud-init's tools do not create: encoded, nested, custom headers."""
    inner = MIMEMultipart("alternative")
    for text in texts:
        part = MIMEText(text, "cloud-config", encoding)
        for name, value in headers.items():
            part[name.replace("_", "-")] = value
        inner.attach(part)
    outer = MIMEMultipart()
    outer.attach(MIMEText(SCRIPT, "x-shellscript"))
    outer.attach(inner)
    return outer.as_bytes()


def in_gzip_part(text: str, kind: str = "application/gzip") -> bytes:
    packed = b64encode(gzip.compress(text.encode())).decode()
    return (
        "MIME-Version: 1.0\nContent-Type: multipart/mixed; boundary=X\n\n--X\n"
        f"Content-Type: {kind}\nContent-Transfer-Encoding: base64\n\n{packed}\n--X--\n"
    ).encode()


READ: Mapping[str, Shape] = {
    "plain": CONFIG,
    "CRLF": CONFIG.replace("\n", "\r\n"),
    "blank lines first": f"\n \n{CONFIG}",
    "first line in capitals": CONFIG.replace("#cloud-config", "#Cloud-Config"),
    "more words in the first line": CONFIG.replace("#cloud-config", "#cloud-config for nodes"),
    "a document marker": CONFIG.replace("\n", "\n---\n", 1),
    "JSON": f"#cloud-config\n{json.dumps({'muster': ASKED})}",
    "an alias": CONFIG.replace("muster:", "x: &x") + "muster: *x\n",
    "a merge key": CONFIG.replace("muster:", "x: &x") + "muster:\n  <<: *x\n",
    "merge words in the only part": f"{CONFIG}merge_how: dict(recurse_dict)+list(append)\n",
    "gzip": gzip.compress(CONFIG.encode()),
    "base64 twice": b64encode(CONFIG.encode()),
    "gzip in base64 twice": b64encode(gzip.compress(CONFIG.encode())),
    "a template without expressions": TEMPLATE + CONFIG,
    "a template in CRLF": (TEMPLATE + CONFIG).replace("\n", "\r\n"),
    "an archive of texts": archive(PLATFORM, CONFIG, SCRIPT),
    "an archive with types": archive({"type": "text/cloud-config", "content": MAPPING}),
    "an archive without types": archive({"content": MAPPING}, {"content": SCRIPT}),
    "the word MIME-Version in a comment": f"{CONFIG}# MIME-Version: 1.0\n",
    "MIME": [(CONFIG, "cloud-config")],
    "MIME without a first line": [(MAPPING, "cloud-config")],
    "MIME in gzip": gzip.compress(message(CONFIG)),
    "MIME with others": [
        (PLATFORM, "cloud-config"),
        (CONFIG, "cloud-config"),
        (SCRIPT, "x-shellscript"),
        (SCRIPT, "x-shellscript-per-boot"),
    ],
    "MIME of plain texts": [(SCRIPT, "plain"), (CONFIG, "plain")],
    "MIME declared as a script": [(CONFIG, "x-shellscript")],
    "MIME nested, in base64": message(CONFIG),
    "MIME nested, in plain letters": message(CONFIG, encoding="us-ascii"),
    "MIME with a gzipped part": in_gzip_part(CONFIG),
    "MIME of JSON, as Terraform makes it": [(json.dumps({"muster": ASKED}), "cloud-config")],
    "MIME with a type in capitals": message(CONFIG).replace(b"text/cloud", b"Text/Cloud"),
    "MIME with another header first": b"From: somebody\n" + message(CONFIG),
    "MIME with headers in small letters": message(CONFIG).replace(b"MIME-V", b"mime-v"),
    "MIME with an archive": [(archive(CONFIG), "cloud-config-archive")],
    "MIME with a template": [(TEMPLATE + CONFIG, "jinja2")],
    "MIME with a part handler": [(HANDLER, "part-handler"), (CONFIG, "cloud-config")],
    "MIME with a boot hook": [("#cloud-boothook\n:\n", "cloud-boothook"), (CONFIG, "cloud-config")],
    "the later of two mappings": [(OTHER, "cloud-config"), (CONFIG, "cloud-config")],
    "a message of one part": f"MIME-Version: 1.0\nContent-Type: text/cloud-config\n\n{CONFIG}",
    "an archive after a part for others": archive(
        {"content": OTHER, "launch-index": 7}, {"content": CONFIG}
    ),
    "a mapping after a patch": [(PATCH, "cloud-config-jsonp"), (CONFIG, "cloud-config")],
    "a mapping after an included text": [(INCLUDE, "x-include-url"), (CONFIG, "cloud-config")],
}
"""Both cloud-init and muster find the expected mapping."""

READ_BY_MUSTER: Mapping[str, Shape] = {
    "a byte order mark": f"\ufeff{CONFIG}",
    "base64 in lines": b64encode(CONFIG.encode())[:76] + b"\n" + b64encode(CONFIG.encode())[76:],
    "capitals": CONFIG.replace("muster", "Muster"),
    "gzip twice": gzip.compress(gzip.compress(CONFIG.encode())),
    "Latin-1 in a comment": f"{CONFIG}# caf\xe9\n".encode("latin-1"),
    "MIME without its version": message(CONFIG).replace(b"MIME-Version: 1.0\n", b""),
    "MIME with a gzipped cloud-config": in_gzip_part(CONFIG, "text/cloud-config"),
    "MIME with another type": [(CONFIG, "yaml")],
}
"""cloud-init finds nothing, and muster finds the expected mapping."""

REFUSED: Mapping[str, tuple[Refusal, Shape]] = {
    "an expression elsewhere": (
        Refusal.TEMPLATE,
        f'{TEMPLATE}{CONFIG}fqdn: "{{{{ v1.region }}}}"\n',
    ),
    "an expression in a part": (
        Refusal.TEMPLATE,
        [(f"{TEMPLATE}{CONFIG}{{% if v1.region %}}\n{{% endif %}}", "jinja2")],
    ),
    "an included text": (Refusal.INCLUDE, INCLUDE),
    "a text included once": (Refusal.INCLUDE, INCLUDE.replace("include", "include-once")),
    "an included text last": (
        Refusal.INCLUDE,
        [(CONFIG, "cloud-config"), (INCLUDE, "x-include-url")],
    ),
    "a patch": (Refusal.PATCH, f"#cloud-config-jsonp\n{PATCH}"),
    "a patch last": (
        Refusal.PATCH,
        [(CONFIG, "cloud-config"), (PATCH, "cloud-config-jsonp")],
    ),
    "merge words": (
        Refusal.MERGE,
        [(CONFIG, "cloud-config"), (f"{OTHER}merge_how: dict(recurse_dict)\n", "cloud-config")],
    ),
    "merge headers": (Refusal.MERGE, message(CONFIG, OTHER, Merge_Type="dict(no_replace)")),
    "merge words after an included text": (
        Refusal.MERGE,
        [(INCLUDE, "x-include-url"), (f"{OTHER}merge_type: dict()\n", "cloud-config")],
    ),
    "a part for the eighth instance of a launch": (
        Refusal.SOME,
        message(CONFIG, Launch_Index="7"),
    ),
    "an archive's entry for the eighth": (
        Refusal.SOME,
        archive({"content": CONFIG, "launch-index": 7}),
    ),
    "a text for the eighth": (Refusal.SOME, f"{CONFIG}launch-index: 7\n"),
    "a muster.toml": (Refusal.TOML, '[cluster]\nname = "web"\nsize = 3\n'),
    "a key without a value": (Refusal.EMPTY, CONFIG.replace("web", "")),
    "a key twice": (Refusal.TWICE, CONFIG + MAPPING.replace("web", "other")),
    "a value with a tag": (Refusal.TAG, CONFIG.replace("web", "!!binary d2Vi")),
    "no mapping": (Refusal.SECTIONS, "#cloud-config\nmuster: web\n"),
    "no first line": (Refusal.HEADER, MAPPING),
    "a space in the first line": (Refusal.HEADER, CONFIG.replace("#", "# ")),
    "a comment before the first line": (Refusal.HEADER, f"# our nodes\n{CONFIG}"),
    "MIME without its boundary": (Refusal.HEADER, message(CONFIG, encoding="us-ascii")[40:]),
    "UTF-16": (Refusal.ENCODING, CONFIG.encode("utf-16")),
    "UTF-16 with other keys": (Refusal.ENCODING, (PLATFORM + MAPPING).encode("utf-16")),
    "Latin-1 in a value": (Refusal.ENCODING, CONFIG.replace("web", "caf\xe9").encode("latin-1")),
    "a list": (Refusal.PLACE, f"#cloud-config\n- {MAPPING.replace(chr(10), chr(10) + '  ')}"),
    "an archive's entry": (Refusal.PLACE, archive({"muster": ASKED})),
    "two spellings": (Refusal.SPELLING, CONFIG.replace("muster", "Muster") + "MUSTER: {}\n"),
    "broken YAML": (Refusal.YAML, f"{CONFIG}x: [\n"),
    "two documents": (Refusal.YAML, f"{CONFIG}---\n{MAPPING}"),
    "torn gzip": (Refusal.TORN, gzip.compress(CONFIG.encode())[:-12]),
}
"""Whatever cloud-init finds, muster rejects the user data and reports why."""

NOTHING: Mapping[str, Shape] = {
    "empty": "",
    "a script": SCRIPT,
    "a script as a template": f"{TEMPLATE}{SCRIPT}# {{{{ v1.region }}}}\n",
    "a boot hook": "#cloud-boothook\necho muster: no >/dev/null\n",
    "a part handler": HANDLER,
    "a cloud-config": PLATFORM,
    "a cloud-config that names muster": "#cloud-config\nruncmd: [[muster, wait]]\n",
    "a cloud-config that writes of muster": f"{PLATFORM}x: 'muster: no'\n",
    "Latin-1 in a comment alone": f"{PLATFORM}# caf\xe9\n".encode("latin-1"),
    "broken YAML alone": f"{PLATFORM}x: [\n",
    "a template alone": f"{TEMPLATE}{PLATFORM}fqdn: {{{{ v1.region }}}}\n",
    "a patch of others": '#cloud-config-jsonp\n[{"op": "add", "path": "/x", "value": 1}]',
    "an archive of others": archive(PLATFORM, SCRIPT),
    "words of others": "role=database\n",
    "MIME of others": [(PLATFORM, "cloud-config"), (SCRIPT, "x-shellscript")],
}
"""Neither finds a mapping, and muster uses the tags."""

SHAPES = {
    **READ,
    **READ_BY_MUSTER,
    **{name: shape for name, (_, shape) in REFUSED.items()},
    **NOTHING,
}


def judged(scratch: Path, shapes: Mapping[str, Shape] = SHAPES) -> dict[str, tuple[bytes, Any]]:
    """Return the user data of each shape, and the mapping that cloud-init finds in it.

    The reference is cloud-init's own code, from the package that the lab's nodes have.
    """
    libraries = Lab("shapes").prepare(package=None).base / "usr/lib/python3/dist-packages"
    given = [
        each if isinstance(each, list) else b64encode(_bytes(each)).decode()
        for each in shapes.values()
    ]
    told = subprocess.run(
        ["/usr/bin/python3", "-I", "-B", READER, libraries, scratch],
        input=json.dumps(given),
        capture_output=True,
        text=True,
        check=False,
    )
    assert told.returncode == 0, told.stderr
    made = [(b64decode(content), found) for content, found in json.loads(told.stdout)]
    return dict(zip(shapes, made, strict=True))


def _bytes(shape: str | bytes) -> bytes:
    return shape.encode() if isinstance(shape, str) else shape
