"""The policy for building images covers exactly the calls in the code."""

import json
from pathlib import Path

import pytest

from muster_packages import image_policy
from muster_packages.errors import PackagingError

ROOT = Path(__file__).resolve().parents[2]
CODE = ROOT / "client" / "muster"


def test_the_policy_is_that_of_the_code() -> None:
    """After a change of the calls: `make policy`."""
    shipped = json.loads((ROOT / "packaging/aws/image-policy.json").read_text(encoding="utf-8"))
    assert shipped == image_policy.policy(image_policy.calls(CODE))


def test_every_call_of_the_table_is_made() -> None:
    assert set(image_policy.NEEDS) - image_policy.calls(CODE) == set()


def test_a_call_is_found_and_one_that_nobody_listed_is_refused(tmp_path: Path) -> None:
    (tmp_path / "aws.py").write_text('aws.call("s3", "put_object", Bucket=b)\n', encoding="utf-8")
    made = image_policy.calls(tmp_path)
    assert made == {"s3:PutObject"}
    with pytest.raises(PackagingError, match="s3:PutObject"):
        image_policy.policy(made)


def test_wildcard_resource_is_only_for_actions_without_resource_types() -> None:
    policy = image_policy.policy(image_policy.calls(CODE))
    wide = [each for each in policy["Statement"] if each["Resource"] == "*"]
    assert [each["Sid"] for each in wide] == ["ImagesAndInstances"]
    assert all("*" not in action for each in policy["Statement"] for action in each["Action"])
    # What removes or marks something is bound to muster's own tags.
    assert not [action for action in wide[0]["Action"] if "Delete" in action or "Tags" in action]
