"""The agent's metadata, as `pcs resource describe` shows it."""

_PARAMETERS = {
    "device": "A shared disk's device. The other parameters are then unused.",
    "store": "Where the file system is mounted.",
    "directory": "The directory on the node.",
    "path": "Its place on the file system, if that is not the same.",
    "users": "The ids of the resources that use it, separated by spaces.",
    "cluster": "The cluster's name, if others can mount the file system too.",
    "fresh_start": "A new label allows one start without the data that the directory has had.",
    "may_be_empty": "The directory may be emptied while its service is stopped.",
}
_RELOADABLE = ("users", "may_be_empty")
_PARAMETER = """\
<parameter name="{name}" required="0" reloadable="{reloadable:d}">
<longdesc lang="en">{text}</longdesc>
<shortdesc lang="en">{text}</shortdesc>
<content type="string"/>
</parameter>
"""
TEXT = """\
<?xml version="1.0"?>
<resource-agent name="data" version="1.0">
<version>1.1</version>
<longdesc lang="en">muster derives these resources from the key `data` of its spec. For a shared \
disk, the start formats a new volume on request, and the stop proves that it is no longer mounted. \
For a directory, the first start copies the node's files to the shared file system.</longdesc>
<shortdesc lang="en">Prepares a disk or a directory for its mount</shortdesc>
<parameters>
{parameters}</parameters>
<actions>
<action name="start" timeout="600s"/>
<action name="stop" timeout="60s"/>
<action name="monitor" timeout="20s" interval="60s" depth="0"/>
<action name="reload-agent" timeout="20s"/>
<action name="validate-all" timeout="20s"/>
<action name="meta-data" timeout="10s"/>
</actions>
</resource-agent>
""".format(
    parameters="".join(
        _PARAMETER.format(name=name, text=text, reloadable=name in _RELOADABLE)
        for name, text in _PARAMETERS.items()
    )
)
