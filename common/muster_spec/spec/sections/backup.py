"""The table `[backup]` of the spec."""

from dataclasses import dataclass
from typing import Annotated, ClassVar

from pydantic import ConfigDict

from muster_common.aws.s3_locations import ACCOUNT, BUCKET, Location
from muster_spec.spec.sections.values import STRICT, text

# No wildcard or variable of IAM: `muster policy` puts the prefix into an ARN.
_PREFIX = r"^(?:[A-Za-z0-9_=-][A-Za-z0-9_.=-]*(?:/|$))*$"


@dataclass(frozen=True)
class Backup:
    """`[backup]`: the S3 bucket that receives a backup after each change of the configuration."""

    __pydantic_config__: ClassVar[ConfigDict] = STRICT
    bucket: Annotated[str, text(BUCKET, "a bucket's name, without s3:// and without a path")]
    prefix: Annotated[
        str, text(_PREFIX, "a path such as backups/prod, of letters, digits and _ . = -", 500)
    ] = "muster"
    owner: Annotated[str, text(ACCOUNT, "an AWS account id of 12 digits, in quotes")] | None = None

    def folder(self, cluster: str) -> Location:
        """Return where a cluster's backups are. The key ends with a slash."""
        return Location(self.bucket, f"{self.prefix.rstrip('/')}/{cluster}/".lstrip("/"))
