"""Messages about the settings of `ocf:muster:postgresql`."""

from muster_common.messages.message import Message

DATABASE_OPTION_UNKNOWN = Message(
    "postgresql-option-unknown",
    "[[resource]] {resource} has the unknown option {name}",
    "the options are {known}",
    "correct the name; a setting of PostgreSQL belongs in the table [resource.options.settings]",
)
