"""Root's own reads of the instance metadata."""

from collections.abc import Iterator, Mapping
from contextlib import contextmanager

from muster_common.aws.imds import SERVICE, Metadata
from muster_common.errors import HelperError
from muster_common.interruption import PATHS
from muster_common.messages.cluster.spreading import TAGS_UNKNOWN
from muster_common.messages.host import ANNOUNCEMENTS_UNKNOWN, REGION_UNKNOWN
from muster_common.messages.message import Message
from muster_common.messages.stores.data_volume import INSTANCE_ID_UNKNOWN
from muster_spec.spec.schema import Tags
from muster_spec.spec.tags import CLUSTER_TAG, SIZE_TAG, tags_of

Service = tuple[str, int]


def region(service: Service = SERVICE) -> str:
    """Return this instance's region.

    Source: EC2 user guide, "Use the Instance Metadata Service to access instance metadata".

    Args:
        service: address and port of the metadata service.

    Raises:
        HelperError: it did not respond.
    """
    with _metadata(service, REGION_UNKNOWN) as metadata:
        return metadata.need("placement/region")


def instance_id(service: Service = SERVICE) -> str:
    """Return this instance's id. Raises HelperError."""
    with _metadata(service, INSTANCE_ID_UNKNOWN) as metadata:
        return metadata.need("instance-id")


def announcements(service: Service = SERVICE) -> Mapping[str, str]:
    """Return the announcements for this instance, by the keys of `PATHS`.

    Args:
        service: as for `region`.

    Raises:
        HelperError: it did not respond.
    """
    with _metadata(service, ANNOUNCEMENTS_UNKNOWN) as metadata:
        return {key: metadata.get(path) or "" for key, path in PATHS.items()}


def tags(service: Service = SERVICE) -> Tags:
    """Return the tags that are a source of the spec; none if the metadata has no tags.

    Args:
        service: as for `region`.

    Raises:
        HelperError: it did not respond.
        SettingsError: a tag is invalid.
    """
    with _metadata(service, TAGS_UNKNOWN) as metadata:
        found = {key: metadata.get(f"tags/instance/{key}") for key in (CLUSTER_TAG, SIZE_TAG)}
    return tags_of({key: value for key, value in found.items() if value})


@contextmanager
def _metadata(service: Service, unknown: Message) -> Iterator[Metadata]:
    try:
        yield Metadata(service)
    except OSError as failed:
        why = str(failed) or type(failed).__name__
        raise HelperError(unknown(why=why, service=SERVICE[0]), refused=False) from None
