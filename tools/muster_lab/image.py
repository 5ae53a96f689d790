"""The node image: read-only layers, each built once and cached.

`base` is Debian with the recipe's packages (about a minute to build), `lab` turns it into a lab
container image (seconds), and `deb` installs the project's package (seconds). Below that last layer
may be `extra`, with further Debian packages, and `cockpit`, for nodes with the Cockpit page. Each
layer is named by a digest of its inputs. A node's disk is an overlay on top of them.
$MUSTER_LAYER names one more layer, built elsewhere, that lies directly on `lab`.
"""

import fcntl
import hashlib
import json
import os
import platform
import re
import shutil
import time
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path
from tempfile import TemporaryDirectory

from fake_ec2.ports import MachineError
from muster_lab import recipe, stock_recipe
from muster_lab.commands import run_now
from muster_lab.layout import CACHE
from muster_lab.recipe import Suite

APT_SOURCES = Path("/etc/apt")
KEPT_PACKAGE_LAYERS = 8
LAYER_IN_USE = 3 * 3600  # seconds after its last use in which a lab may still run on a layer
PAGE = "cockpit-muster_*_all.deb"
ARCHITECTURES = {"x86_64": "amd64", "aarch64": "arm64"}  # the kernel's name -> dpkg's

# The command's mounts and processes end with it, even if it is killed.
_ISOLATED = ("unshare", "--mount", "--pid", "--mount-proc", "--kill-child")

# Mounts live and die with this shell's mount namespace. $1: lower, $2: upper, $3: work, $4: place.
# policy-rc.d (invoke-rc.d's documented hook) keeps services from starting during installation.
_IN_LAYER = """
set -eu
mount -t overlay overlay -o "lowerdir=$1,upperdir=$2,workdir=$3" "$4"
mount -t proc proc "$4/proc"
mount --rbind /dev "$4/dev"
mount -t tmpfs tmpfs "$4/tmp"
printf '#!/bin/sh\\nexit 101\\n' > "$4/usr/sbin/policy-rc.d"
chmod 755 "$4/usr/sbin/policy-rc.d"
export ROOT="$4" LC_ALL=C.UTF-8 DEBIAN_FRONTEND=noninteractive
export PATH=/usr/sbin:/usr/bin:/sbin:/bin
shift 4
sh -euc "$@"
rm -f "$ROOT/usr/sbin/policy-rc.d"
"""


@dataclass(frozen=True)
class Image:
    """A built image.

    Attributes:
        layers: top first, as overlay's `lowerdir` wants them.
    """

    layers: tuple[Path, ...]

    @property
    def base(self) -> Path:
        """The layer that holds Debian itself, systemd-nspawn included."""
        return self.layers[-1]

    @property
    def lowerdir(self) -> str:
        """The value of overlay's `lowerdir=`."""
        return ":".join(map(str, self.layers))


def build(
    suite: Suite,
    *,
    package: Path | None,
    ca_certificate: Path,
    say: Callable[[str], None],
    page: Path | None = None,
    extra: Sequence[str] = (),
    stock: bool = False,
    cache: Path = CACHE,
) -> Image:
    """Build what is not cached yet and return the image.

    Args:
        suite: the release of Debian.
        package: the project's .deb, or None for nodes without it.
        ca_certificate: PEM of the test CA, put into the node's system bundle.
        say: called with a progress line for each slow step.
        page: the .deb with the page for Cockpit; with it, nodes run Cockpit too.
        extra: further Debian packages, left as `apt-get install` leaves them.
        stock: start from Debian's own EC2 image, which has no cluster software.
        cache: where layers are kept.

    Raises:
        MachineError: a build step failed; the message has the end of its output.
    """
    cache.mkdir(parents=True, exist_ok=True)
    with _locked(cache / "lock"):
        base = _ensure_base(suite, cache, say, stock=stock)
        lab = _ensure_lab_layer(suite, base, ca_certificate, say, stock=stock)
        lower = [lab, base] if stock else [*_given_layer(), lab, base]
        if names := sorted(set(extra)):
            inputs = (_key(lower[0], cache), _EXTRA_SCRIPT, *names)
            added = cache / f"extra-{_digest(*(each.encode() for each in inputs))}"
            if not added.exists():
                say(f"installing {', '.join(names)} into the image (once)")
                build_with_apt(suite, added, lower, _EXTRA_SCRIPT, names)
            lower = [added, *lower]
        if package is None:
            return Image(tuple(lower))
        packages = [package]
        if page is not None:
            cockpit_key = _digest(_key(lower[0], cache).encode(), _COCKPIT_SCRIPT.encode())
            cockpit = cache / f"cockpit-{cockpit_key}"
            if not cockpit.exists():
                say("installing Cockpit into the image (once)")
                build_with_apt(suite, cockpit, lower, _COCKPIT_SCRIPT)
            lower, packages = [cockpit, *lower], [package, page]
        contents = (each.read_bytes() for each in packages)
        layer = cache / f"deb-{_digest(_key(lower[0], cache).encode(), *contents)}"
        if not layer.exists():
            say(f"installing {' and '.join(each.name for each in packages)} into the image")
            _build_layer(layer, lower, _PACKAGE_SCRIPT, [str(each.resolve()) for each in packages])
            _drop_old_package_layers(cache)
        layer.touch()
        return Image((layer, *lower))


def newest_package(checkout: Path, suite: Suite | None = None) -> Path:
    """Return a checkout's newest package for a suite (default: $MUSTER_SUITE).

    Raises:
        MachineError: there is none.
    """
    suite = suite or recipe.suite()
    name = f"muster_*+deb{suite.release}_{ARCHITECTURES[platform.machine()]}.deb"
    built = sorted((checkout / "dist").glob(name), key=lambda each: each.stat().st_mtime)
    if not built:
        raise MachineError(
            f"cannot find dist/{name}: build it with `make deb SUITE={suite.name}`, name one with "
            "--deb, or boot nodes without it with --no-muster"
        )
    return built[-1]


def newest_page(checkout: Path) -> Path:
    """Return a checkout's newest package with the Cockpit page.

    Raises:
        MachineError: there is none.
    """
    built = sorted((checkout / "dist").glob(PAGE), key=lambda each: each.stat().st_mtime)
    if not built:
        raise MachineError(f"cannot find dist/{PAGE}: build it with `make cockpit`")
    return built[-1]


def purge(cache: Path = CACHE) -> None:
    """Remove every cached layer and the test CA."""
    _remove(cache)


def _remove(folder: Path) -> None:
    """Delete a folder. Unmount first: an interrupted build may have mounted the host's files."""
    table = json.loads(run_now("findmnt", "--json", "--list", "--output", "TARGET"))
    for mount in reversed(table["filesystems"]):
        if folder.resolve() in Path(mount["target"]).parents:
            run_now("umount", "--lazy", "--no-canonicalize", mount["target"])
    shutil.rmtree(folder, ignore_errors=True)


@contextmanager
def _locked(path: Path) -> Iterator[None]:
    with path.open("w", encoding="ascii") as handle:
        fcntl.flock(handle, fcntl.LOCK_EX)
        yield


def _given_layer() -> list[Path]:
    given = os.environ.get("MUSTER_LAYER")
    if given and not Path(given).is_dir():
        raise MachineError(f"cannot find the layer {given}: build it, or unset MUSTER_LAYER")
    return [Path(given).resolve()] if given else []


def _key(layer: Path, cache: Path) -> str:
    """Identify a layer. Outside the cache, one may be built again under the same name."""
    return layer.name if layer.parent == cache else f"{layer} {layer.stat().st_mtime_ns}"


def _digest(*parts: bytes) -> str:
    whole = hashlib.sha256()
    for part in parts:
        whole.update(hashlib.sha256(part).digest())
    return whole.hexdigest()[:16]


def apt_sources(suite: Suite, folder: Path) -> list[Path]:
    """Write the host's Debian apt sources to `folder`, adapted to another release if needed.

    Raises:
        MachineError: it has none.
    """
    lists = [APT_SOURCES / "sources.list", *(APT_SOURCES / "sources.list.d").iterdir()]
    release = re.compile(rf"(?<![\w-])({'|'.join(recipe.SUITES)})\b")  # not `cloud-sdk-bookworm`
    made = []
    for each in sorted(lists):
        if each.suffix in {".list", ".sources"} and each.is_file():
            text, found = release.subn(suite.name, each.read_text(encoding="utf-8"))
            if found:
                made.append(folder / each.name)
                made[-1].write_text(text, encoding="utf-8")
    if not made:
        raise MachineError(
            "cannot build the image: no apt source here is Debian's; the lab needs a machine with "
            f"those of {' or '.join(recipe.SUITES)}"
        )
    return made


def _ensure_base(suite: Suite, cache: Path, say: Callable[[str], None], *, stock: bool) -> Path:
    packages = stock_recipe.list_packages(suite) if stock else suite.packages
    key = _digest("\n".join([suite.name, *packages]).encode())
    if not (base := cache / f"base-{key}").exists():
        say(f"building the node image from Debian {suite.release} (once, about a minute)")
        _build_base(suite, packages, base)
    return base


def _ensure_lab_layer(
    suite: Suite, base: Path, ca_certificate: Path, say: Callable[[str], None], *, stock: bool
) -> Path:
    script = _INSTANCE_SCRIPT + (stock_recipe.make_script(suite) if stock else _lab_script())
    more_files = [stock_recipe.GUEST_FILES] if stock else []
    inputs = (base.name.encode(), script.encode(), ca_certificate.read_bytes())
    layer = base.with_name(f"lab-{_digest(*inputs, *_read_files(recipe.GUEST_FILES, *more_files))}")
    if not layer.exists():
        say("preparing the image for the lab")
        with TemporaryDirectory() as sources:
            apt_sources(suite, Path(sources))
            given = (recipe.GUEST_FILES, ca_certificate, sources, *more_files)
            _build_layer(layer, [base], script, [str(each) for each in given])
    return layer


def _build_base(suite: Suite, packages: Sequence[str], target: Path) -> None:
    # The machine's own local settings (mirrors, validity checks) count inside as well.
    settings = sorted((APT_SOURCES / "apt.conf.d").glob("99*"))
    partial = target.with_suffix(".partial")
    _remove(partial)
    with TemporaryDirectory() as folder:
        run_now(
            *_ISOLATED,
            "mmdebstrap",
            "--mode=root",
            "--variant=minbase",
            "--format=directory",
            "--quiet",
            f"--include={','.join(packages)}",
            *(f"--aptopt={each}" for each in settings),
            suite.name,
            str(partial),
            *map(str, apt_sources(suite, Path(folder))),
        )
    partial.rename(target)


# This machine's apt fetches, with its own settings: the image has no sources and no resolver. Over
# the loopback, a certificate that nobody knows would only warn. $1: folder with the sources.
APT = """
apt() {
    sources=$1
    shift
    apt-get --quiet --yes --option APT::Sandbox::User=root \\
        --option APT::Install-Recommends=false \\
        --option Dir::State::status="$ROOT/var/lib/dpkg/status" \\
        --option Dir::State::lists="$ROOT/tmp/lists" --option Dir::Cache="$ROOT/tmp/cache" \\
        --option Dir::Etc::sourcelist=/dev/null --option Dir::Etc::sourceparts="$sources" "$@" >&2
}
mkdir -p "$ROOT/tmp/lists/partial" "$ROOT/tmp/cache/archives/partial"
"""


def _read_files(*folders: Path) -> Iterator[bytes]:
    for folder in folders:
        for each in filter(Path.is_file, sorted(folder.rglob("*"))):
            yield str(each.relative_to(folder)).encode()
            yield each.read_bytes()


# Makes Debian an image that has never booted. $0: guest files, $1: CA certificate.
_INSTANCE_SCRIPT = f"""
for path in {" ".join(recipe.REMOVED)}; do rm -rf "$ROOT/$path"; done
mkdir -p "$ROOT/etc/apt/sources.list.d" "$ROOT/var/cache/apt/archives/partial" \
    "$ROOT/var/lib/apt/lists/partial" "$ROOT/var/log/journal"
: > "$ROOT/etc/machine-id"
rm -f "$ROOT/var/lib/dbus/machine-id"
cp -r "$0/." "$ROOT/"
cp "$1" "$ROOT/usr/local/share/ca-certificates/muster-lab.crt"
chroot "$ROOT" update-ca-certificates >&2
"""


def _lab_script() -> str:
    """Shell that finishes the image with the cluster software. $2: folder with apt's sources."""
    systemctl = 'systemctl --quiet --root="$ROOT"'
    return f"""\
for client in {" ".join(recipe.DIVERTED)}; do
    chroot "$ROOT" dpkg-divert --quiet --local --rename --add "$client" >&2
done
{systemctl} mask {" ".join(recipe.MASKED)}
{systemctl} disable {" ".join(recipe.DISABLED + recipe.DISABLED_RESOURCES)}
{APT}
apt "$2" update
cd "$ROOT/tmp"
apt "$2" download {recipe.BESIDE}
dpkg-deb --fsys-tarfile {recipe.BESIDE}_*.deb |
    tar --extract --directory "$ROOT" --keep-directory-symlink --wildcards '*/sbin/*' '*.service'
"""


_PACKAGE_SCRIPT = """
cp "$0" "$@" "$ROOT/tmp/"
chroot "$ROOT" sh -c 'dpkg --install /tmp/*.deb' >&2
"""

# $0: folder with the sources.
_COCKPIT_SCRIPT = f"""
{APT}
apt "$0" update
apt "$0" install --download-only {" ".join(recipe.COCKPIT)}
chroot "$ROOT" sh -c 'dpkg --install /tmp/cache/archives/*.deb' >&2
mkdir -p "$ROOT/etc/cockpit"
printf '[WebService]\\nAllowUnencrypted = true\\n' > "$ROOT/etc/cockpit/cockpit.conf"
chroot "$ROOT" groupadd --system muster
chroot "$ROOT" useradd --create-home --shell /bin/bash --groups muster,sudo {recipe.USER}
echo '{recipe.USER}:{recipe.PASSWORD}' | chroot "$ROOT" chpasswd
"""

# $0: folder with the sources, the rest: packages. Debian's cloud images have this locale, and some
# packages configure themselves by it: without one, PostgreSQL's default cluster is SQL_ASCII.
# That cluster also takes the first free port, which must not depend on what runs on the host.
_EXTRA_SCRIPT = f"""
{APT}
apt "$0" update
apt "$0" install --download-only --option APT::Install-Recommends=true "$@"
echo LANG=C.UTF-8 > "$ROOT/tmp/locale"
unshare --net chroot "$ROOT" sh -euc 'ip link set lo up; cat /tmp/locale > /etc/default/locale
apt-get --quiet --yes install /tmp/cache/archives/*.deb' >&2
"""


def build_with_apt(
    suite: Suite, target: Path, lower: list[Path], script: str, arguments: Sequence[str] = ()
) -> None:
    with TemporaryDirectory() as folder:
        apt_sources(suite, Path(folder))
        _build_layer(target, lower, script, [folder, *arguments])


def _build_layer(target: Path, lower: list[Path], script: str, arguments: list[str]) -> None:
    partial = target.with_suffix(".partial")
    _remove(partial)
    for each in ("layer", "work", "root"):
        (partial / each).mkdir(parents=True)
        (partial / each).chmod(0o755)
    run_now(
        "unshare",
        "--mount",
        "--propagation",
        "private",
        "--uts",
        "sh",
        "-c",
        f"hostname localhost{_IN_LAYER}",  # Postfix installs only under a name that resolves
        "layer",
        ":".join(map(str, lower)),
        *(str(partial / each) for each in ("layer", "work", "root")),
        script,
        *arguments,
    )
    (partial / "layer").rename(target)
    shutil.rmtree(partial)


def _drop_old_package_layers(cache: Path) -> None:
    layers = sorted(cache.glob("deb-*"), key=lambda each: each.stat().st_mtime, reverse=True)
    for each in layers[KEPT_PACKAGE_LAYERS:]:
        if time.time() - each.stat().st_mtime > LAYER_IN_USE:
            shutil.rmtree(each)
