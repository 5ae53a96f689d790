"""Root's AWS profile: the resource agents run the AWS command line with `--profile default`.

The section and a region are all they need; keys come from the instance's role. fence_aws reads the
same profile, which is the only place to limit how long it waits for EC2.
"""

from collections.abc import Mapping
from configparser import ConfigParser
from configparser import Error as ConfigError

from muster_common import atomic_files
from muster_common.errors import HelperError
from muster_common.messages.host import AWS_PROFILE_BROKEN, AWS_PROFILE_REGION_EMPTY
from muster_helper.system.node import Host

_HEADER = "[default]"
# botocore makes five attempts of 60 s each, and Pacemaker tries no other node after its own 150 s.
# These settings allow two attempts. None shortens an attempt: boto3's resources ignore
# `defaults_mode`.
_LIMITS = {"retry_mode": "standard", "max_attempts": "2"}


def region(host: Host) -> str:
    """Return the default profile's region, "" when it has none.

    Raises:
        HelperError: the file is invalid for the AWS CLI.
    """
    value = _profile(host).get("region")
    if value is not None and not value.strip():
        raise HelperError(AWS_PROFILE_REGION_EMPTY(path=host.paths.aws_config), refused=True)
    return (value or "").strip()


def missing_limits(host: Host) -> dict[str, str]:
    """Return the limits for fence_aws that the profile does not set. Raises HelperError."""
    profile = _profile(host)
    return {name: value for name, value in _LIMITS.items() if name not in profile}


def _profile(host: Host) -> Mapping[str, str]:
    text = host.read(host.paths.aws_config) or ""
    # The AWS command line has no interpolation, and a `[default]` section is an ordinary one.
    parser = ConfigParser(interpolation=None, default_section="-", strict=False)
    try:
        parser.read_string(text)
    except ConfigError as broken:
        why = str(broken).splitlines()[0]
        problem = AWS_PROFILE_BROKEN(path=host.paths.aws_config, why=why)
        raise HelperError(problem, refused=True) from None
    return parser["default"] if parser.has_section("default") else {}


def add(host: Host, settings: Mapping[str, str]) -> None:
    """Add settings to the default profile; the user's lines are preserved."""
    path = host.paths.aws_config
    lines = (host.read(path) or "").splitlines()
    added = [f"{name} = {value}" for name, value in settings.items()]
    headers = [index for index, line in enumerate(lines) if line.strip() == _HEADER]
    if headers:
        lines[headers[0] + 1 : headers[0] + 1] = added
    else:
        lines += [*([""] if lines else []), _HEADER, *added]
    path.parent.mkdir(mode=0o700, exist_ok=True)
    atomic_files.replace(path, ("\n".join(lines) + "\n").encode(), 0o600)
