"""Messages that agents report about their replicas."""

from collections.abc import Mapping

from muster_common.messages.message import Message
from muster_common.messages.stores import postgresql, postgresql_settings

_REPORTED: tuple[Message, ...] = (*postgresql.REPORTS, *postgresql_settings.REPORTS)

REPORTS: Mapping[str, Message] = {message.code: message for message in _REPORTED}
"""The messages that an agent can name in `muster-replica-ID`, by code.

Each has exactly the parameters `resource`, `node` and `detail`.
"""

SETTLING = frozenset({postgresql_settings.SETTINGS_APPLYING.code})
"""Reports of work that `muster wait --for healthy` waits for."""

ERRORS = frozenset({postgresql_settings.SETTINGS_REFUSED.code})
"""Reports that are errors, although the replica's data is current."""
