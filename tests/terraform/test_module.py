"""The Terraform module without a region."""

import pytest

from opentofu import MODULE, Tofu

pytestmark = [pytest.mark.long, pytest.mark.timeout(2400)]


def test_the_files_are_formatted(tmp_path):
    Tofu.prepared(tmp_path).run("fmt", "-check", "-diff", "-recursive")


@pytest.mark.parametrize("example", sorted(each.name for each in (MODULE / "examples").iterdir()))
def test_the_example_is_valid(example, tmp_path):
    Tofu.prepared(tmp_path, f"examples/{example}").run("validate")


def test_the_module_passes_its_tests_with_a_mock_provider(tmp_path):
    assert " 0 failed." in Tofu.prepared(tmp_path).run("test").stdout
