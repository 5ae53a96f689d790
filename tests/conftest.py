"""Settings and fixtures for all tests."""

import ctypes
import gc
import os
import subprocess
from collections.abc import Iterator
from pathlib import Path

import pytest
import structlog
from botocore.loaders import create_loader
from hypothesis import HealthCheck, settings

ROOT = Path(__file__).parents[1]

# A commit passes or fails on every machine alike. For new examples: --hypothesis-profile=random.
settings.register_profile("random", deadline=None, suppress_health_check=[HealthCheck.too_slow])
settings.register_profile("repeatable", settings.get_profile("random"), derandomize=True)
settings.load_profile("repeatable")

# It would override the AWS_DEFAULT_REGION that tests set.
os.environ.pop("AWS_REGION", None)

# Where `make long-deps` puts the programs that Debian lacks.
FROM_CONDA = ("tofu", "node", "python")
os.environ["PATH"] += "".join(f":{ROOT}/build/{name}/bin" for name in FROM_CONDA)

# With thousands of tests loaded, the default collections take a quarter of the run.
gc.set_threshold(50_000, 20, 20)


def pytest_configure(config: pytest.Config) -> None:
    """Declare the marker that `make test-rootless` leaves out."""
    config.addinivalue_line("markers", "system: needs root, or a Debian package of `make test`")


def pytest_collection_finish() -> None:
    """Exclude the test modules and their libraries from garbage collection."""
    gc.freeze()


@pytest.fixture(scope="session", autouse=True)
def repeatable_examples() -> Iterator[None]:
    """Hypothesis draws constants from the imported modules, which differ between workers."""
    with pytest.MonkeyPatch.context() as patch:
        if settings().derandomize:  # it has no setting for this
            scanned = "hypothesis.internal.conjecture.providers.is_local_module_file"
            patch.setattr(scanned, lambda _path: False)
        yield


@pytest.fixture(scope="session", autouse=True)
def cached_aws_models() -> Iterator[None]:
    """Each boto3 session would parse botocore's models again, which is slow."""
    caches = {}

    def create_shared_loader(search_path):
        loader = create_loader(search_path)
        loader._cache = caches.setdefault(tuple(loader.search_paths), {})
        return loader

    with pytest.MonkeyPatch.context() as patch:
        patch.setattr("botocore.session.create_loader", create_shared_loader)
        yield


@pytest.fixture
def fuzzed_children(monkeypatch: pytest.MonkeyPatch) -> None:
    """Child processes find what is fuzzed."""
    folders = ("tests/fuzz", "tests/sim", "tests/fakes", "common", "daemon", "client")
    monkeypatch.setenv("PYTHONPATH", os.pathsep.join(str(ROOT / folder) for folder in folders))


@pytest.fixture
def quiet_daemons() -> Iterator[None]:
    """Simulated daemons log nothing; the tests after them log as before."""
    # Without caching, unlike `many.quiet`: a cached logger would stay quiet for good.
    structlog.configure(wrapper_class=structlog.make_filtering_bound_logger(50))
    yield
    structlog.reset_defaults()


@pytest.fixture(scope="module")
def own_mounts() -> Iterator[None]:
    """A lab node that boots meanwhile would copy a module's mounts, and keep their disks busy."""
    libc, new_mounts, folder = ctypes.CDLL(None), 0x20000, Path.cwd()
    with Path("/proc/thread-self/ns/mnt").open("rb") as original:
        assert libc.unshare(new_mounts) == 0
        subprocess.run(["mount", "--make-rslave", "/"], check=True)
        yield
        # setns(2) refuses while a thread that was started meanwhile shares the root directory.
        assert libc.unshare(new_mounts) == libc.setns(original.fileno(), new_mounts) == 0
    os.chdir(folder)
