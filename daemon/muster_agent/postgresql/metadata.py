"""The agent's metadata, as `pcs resource describe` shows it."""

from muster_common.postgresql import options as defaults

_PARAMETER = """\
<parameter name="{name}" reloadable="{reloadable:d}">
<longdesc lang="en">{text}</longdesc>
<shortdesc lang="en">{text}</shortdesc>
<content type="string" default="{default}"/>
</parameter>
"""
# Name -> whether the agent applies a change itself, its default, and its description.
_PARAMETERS = {
    "directory": (False, "", f"Holds the database; by default {defaults.DATA_ROOT}/ID."),
    "port": (False, defaults.PORT, "The TCP port."),
    "clients": (True, "", "The networks from which clients may log in; by default all."),
    "settings": (True, "", "Settings of PostgreSQL, as NAME=VALUE separated by spaces."),
    "min_copies": (True, defaults.MIN_COPIES, "With 1, commits continue without any standby."),
    "secret_id": (True, "", "The secret with the login, or none; by default muster/CLUSTER/ID."),
    "archive": (True, "", "Where pgBackRest keeps WAL and backups: s3://BUCKET/PREFIX, or none."),
    "archive_retention": (True, defaults.RETENTION, "The number of full backups to keep."),
    "extensions": (True, "", "Extensions to create in the application's database."),
    "create_roles": (True, "", "Whether the application's owner may create roles."),
    "require_tls": (True, "", "Whether clients need TLS; they do for a new database."),
}
_LISTED = "".join(
    _PARAMETER.format(name=name, reloadable=reloadable, default=default, text=text)
    for name, (reloadable, default, text) in _PARAMETERS.items()
)

TEXT = f"""\
<?xml version="1.0"?>
<resource-agent name="postgresql" version="1.0">
<version>1.1</version>
<longdesc lang="en">Creates a PostgreSQL database once, copies it to every node, and promotes a
standby only with all acknowledged commits. It needs a promotable clone with
notify=true.</longdesc>
<shortdesc lang="en">PostgreSQL with synchronous replication</shortdesc>
<parameters>
{_LISTED}</parameters>
<actions>
<action name="start" timeout="60s"/>
<action name="stop" timeout="120s"/>
<action name="promote" timeout="300s"/>
<action name="demote" timeout="120s"/>
<action name="notify" timeout="20s"/>
<action name="monitor" timeout="30s" interval="3s" role="Promoted"/>
<action name="monitor" timeout="30s" interval="5s" role="Unpromoted"/>
<action name="reload-agent" timeout="20s"/>
<action name="validate-all" timeout="20s"/>
<action name="meta-data" timeout="10s"/>
</actions>
</resource-agent>
"""
