"""`python -m muster_packages`, run from the checkout by the Makefile."""

import sys
from collections.abc import Iterable
from pathlib import Path

from muster_packages import checkout, deb, lock, pages, rpm, stack
from muster_packages.checkout import Checkout
from muster_packages.distribution import Target, chosen, everything
from muster_packages.errors import PackagingError

ROOT = Path(__file__).resolve().parents[2]
USAGE = "usage: python -m muster_packages deb|rpm RELEASE [ARCH] | all|lock|pages|stack|policy"


def main(arguments: list[str]) -> int:
    """Build the target that the arguments name."""
    try:
        here = checkout.load(ROOT)
        match arguments:
            case ["deb" | "rpm", _] | ["deb" | "rpm", _, _]:
                _build(here, [chosen(*arguments)])
                if arguments[1] == "8":
                    print("note: it also fits RHEL 9, so give `muster init` --base rhel-8")
            case ["all"]:
                _build(here, everything())
            case ["lock"]:
                lock.write(here)
            case ["pages"]:
                print(pages.build(here).relative_to(ROOT))
            case ["stack"]:
                print(stack.write(ROOT).relative_to(ROOT))
            case ["policy"]:
                from muster_packages import image_policy  # botocore is slow to import

                print(image_policy.write(ROOT).relative_to(ROOT))
                _node_policies()
            case _:
                print(USAGE, file=sys.stderr)
                return 2
    except PackagingError as error:
        print(f"error: {error}", file=sys.stderr)
        return 1
    return 0


def _node_policies() -> None:
    from muster_check import policy

    for name, found in policy.generic().items():
        path = ROOT / "packaging" / "aws" / name
        path.write_text(policy.document(found), encoding="utf-8")
        print(path.relative_to(ROOT))


def _build(here: Checkout, targets: Iterable[Target]) -> None:
    for target in targets:
        package = (deb if target.distribution.suite else rpm).build(here, target)
        print(f"{package.relative_to(ROOT)}  {package.stat().st_size / 1e6:.1f} MB", flush=True)


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
