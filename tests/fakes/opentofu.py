"""Runs OpenTofu on a copy of the module, with only the credentials that a test provides."""

import json
import os
import shutil
import subprocess
import sys
from dataclasses import dataclass, field
from pathlib import Path

from fake_ec2 import testing
from muster_lab.layout import CA_CERTIFICATE

MODULE = Path(__file__).resolve().parents[2] / "packaging" / "terraform"
PLACEHOLDER_TABLE = "rtb-0123456789abcdef0"  # in the examples
# Each run of `tofu` loads the AWS provider's whole schema, and spends half that time in Go's GC.
FEWER_COLLECTIONS = {"GOGC": "400"}
# The provider pauses for 10 to 60 s before it first looks at a new or deleted resource, except in
# this mode. The released provider replays nothing: it makes the same calls, but polls without a
# pause, which suits only a region without machines.
NO_PAUSES = {"VCR_MODE": "REPLAY_ONLY", "VCR_PATH": os.devnull}


def local_providers():
    """Return name -> directory of the providers that conda installed with `tofu`."""
    prefix = Path(shutil.which("tofu")).parent.parent
    found = prefix.glob("plugins/*/hashicorp/*/*/*/terraform-provider-*")
    return {each.parents[2].name: each.parent for each in found}


def provider_mirror(scratch):
    """Return the variables with which a real `tofu init` finds the providers."""
    providers = local_providers()
    if not providers:  # the download needs the user's proxy and settings
        return {k: v for k, v in os.environ.items() if k.lower().endswith("_proxy") or "TF_" in k}
    mirror, settings = scratch / "providers", scratch / "tofurc"
    for path in providers.values():
        folder = mirror.joinpath("registry.opentofu.org", *path.parts[-4:])
        folder.mkdir(parents=True)
        for file in path.iterdir():
            (folder / file.name).symlink_to(file)
    settings.write_text(
        f'provider_installation {{\nfilesystem_mirror {{\npath = "{mirror}"\n}}\n}}\n'
    )
    return {"TF_CLI_CONFIG_FILE": str(settings)}


@dataclass
class Tofu:
    """One root module.

    Attributes:
        folder: its directory.
        environment: variables for `tofu`.
        wrapper: a command that starts `tofu`, such as nsenter.
    """

    folder: Path
    environment: dict
    wrapper: tuple = ()
    variables: dict = field(default_factory=dict)

    @classmethod
    def prepared(cls, scratch, root=".", main=""):
        """Copy the module into `scratch`, and initialize the root module at path `root` in it.

        If `main` is given, the root module is a new one with that text.
        """
        copy = scratch / "muster"
        shutil.copytree(MODULE, copy, ignore=shutil.ignore_patterns(".terraform*", "*.tfstate*"))
        if main:
            (copy / root).mkdir()
            (copy / root / "main.tf").write_text(main)
        return cls.initialized(copy / root, scratch)

    @classmethod
    def initialized(cls, folder, scratch):
        """Initialize the root module in `folder`, with `scratch` as the home directory."""
        environment = {
            "PATH": f"{Path(sys.executable).parent}:{os.environ['PATH']}",  # the module runs muster
            "HOME": str(scratch),
            "TF_IN_AUTOMATION": "1",
            "TF_INPUT": "0",
            "AWS_EC2_METADATA_DISABLED": "true",
            **FEWER_COLLECTIONS,
        }
        tofu = cls(folder, environment)
        if providers := local_providers():
            assert {"aws", "external"} <= providers.keys(), (
                "install terraform-provider-external too"
            )
            settings = scratch / "tofurc"
            paths = "".join(f'"hashicorp/{name}" = "{path}"\n' for name, path in providers.items())
            settings.write_text(f"provider_installation {{\ndev_overrides {{\n{paths}}}\n}}\n")
            environment["TF_CLI_CONFIG_FILE"] = str(settings)
            tofu.run("get")
        else:  # the download needs the user's proxy, mirror and plugin cache
            subprocess.run(["tofu", "init", "-input=false"], cwd=tofu.folder, check=True)
        return tofu

    def fill_spec(self, replacements):
        """Replace text in the example's muster.toml, such as `PLACEHOLDER_TABLE`."""
        file = self.folder / "muster.toml"
        text = file.read_text()
        for old, new in replacements.items():
            assert old in text, old
            text = text.replace(old, new)
        file.write_text(text)

    def use_region(self, region):
        """Run against a fake region on loopback, as its administrator."""
        self.environment |= {**testing.environment(region), "AWS_REGION": "eu-west-1"}
        self.environment |= FEWER_COLLECTIONS | NO_PAUSES

    def hide_muster(self):
        """Leave nothing but `tofu` in PATH, and return that directory."""
        folder = self.folder / "bin"
        folder.mkdir()
        (folder / "tofu").symlink_to(shutil.which("tofu"))
        self.environment["PATH"] = str(folder)
        return folder

    def use_lab(self, lab):
        """Run in the lab's network, as the administrator of its region."""
        # S3 Control puts the account before its endpoint's name, so that needs the lab's resolver.
        resolver = self.folder / "resolv.conf"
        resolver.write_text("nameserver 10.0.0.2\n")
        self.wrapper = (
            *("nsenter", f"--net={lab.layout.namespace_path('bastion')}", "unshare", "--mount"),
            *("sh", "-c", 'mount --bind "$0" /etc/resolv.conf && exec "$@"', str(resolver)),
        )
        self.environment |= {
            "AWS_ENDPOINT_URL": "https://10.0.0.2",
            "AWS_ENDPOINT_URL_S3_CONTROL": "https://s3-control.eu-west-1.amazonaws.com",
            "AWS_CA_BUNDLE": str(CA_CERTIFICATE),
            "AWS_SHARED_CREDENTIALS_FILE": str(lab.layout.run / "credentials"),
            "AWS_REGION": "eu-west-1",
            **FEWER_COLLECTIONS,
        }

    def run(self, command, *words, codes=(0,)):
        (self.folder / "terraform.tfvars.json").write_text(json.dumps(self.variables))
        done = subprocess.run(
            [*self.wrapper, "tofu", command, "-no-color", *words],
            cwd=self.folder,
            env=self.environment,
            capture_output=True,
            text=True,
            check=False,
        )
        assert done.returncode in codes, done.stdout[-6000:] + done.stderr
        return done

    def apply(self, *words):
        self.run("apply", "-auto-approve", *words)

    def state(self):
        return (self.folder / "terraform.tfstate").read_text()

    def output(self, name):
        return json.loads(self.state())["outputs"][name]["value"]

    def plan(self, *words):
        """Return the plan in OpenTofu's JSON format."""
        self.run("plan", "-out=plan", *words)
        return json.loads(self.run("show", "-json", "plan").stdout)

    def changes(self, *words):
        """Return address -> action for each resource that a plan would change."""
        lines = map(json.loads, self.run("plan", "-json", *words).stdout.splitlines())
        changes = (line["change"] for line in lines if line["type"] == "planned_change")
        return {each["resource"]["addr"]: each["action"] for each in changes}
