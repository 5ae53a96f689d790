"""The Terraform module and the Packer template of this release.

bundle.txt lists them below packaging/, from where packaging/wheel_hook.py copies them into a wheel.
"""

from pathlib import Path

from muster.errors import ClientError

_HERE = Path(__file__).resolve().parent
_ROOTS = (_HERE / "bundled", _HERE.parents[2] / "packaging")  # of a wheel, of a checkout


def files() -> dict[str, Path]:
    """Return all files by their relative paths, such as terraform/main.tf. Raises ClientError."""
    root = next((each for each in _ROOTS if (each / "terraform/main.tf").is_file()), None)
    if root is None:
        raise ClientError(
            "this installation of muster has no Terraform module",
            why="the packages for nodes do not contain it",
            fix="run `pipx install .` in a checkout of muster, on your workstation",
        )
    patterns = (_HERE / "bundle.txt").read_text(encoding="utf-8").split()
    found = sorted(path for pattern in patterns for path in root.glob(pattern))
    return {path.relative_to(root).as_posix(): path for path in found}


def module_files() -> dict[str, Path]:
    """Return the files of the Terraform module alone. Raises ClientError."""
    prefix = "terraform/"
    return {name[len(prefix) :]: path for name, path in files().items() if name.startswith(prefix)}
