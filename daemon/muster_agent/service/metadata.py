"""The agents' metadata, as `pcs resource describe` shows it."""

from muster_common.health import checks as defaults

_AGENT = """\
<?xml version="1.0"?>
<resource-agent name="{name}" version="1.0">
<version>1.1</version>
<longdesc lang="en">{long}</longdesc>
<shortdesc lang="en">{short}</shortdesc>
<parameters>
{parameters}</parameters>
<actions>
<action name="start" timeout="{start}s"/>
<action name="stop" timeout="100s"/>
<action name="monitor" timeout="100s" interval="{interval}s" depth="0"/>
<action name="reload-agent" timeout="20s"/>
<action name="validate-all" timeout="20s"/>
<action name="meta-data" timeout="10s"/>
</actions>
</resource-agent>
"""
_PARAMETER = """\
<parameter name="{name}" required="{required:d}" reloadable="{reloadable:d}">
<longdesc lang="en">{text}</longdesc>
<shortdesc lang="en">{text}</shortdesc>
<content type="string"{default}/>
</parameter>
"""
_PARAMETERS = {
    "unit": ("The systemd unit.", None),
    "init_script": ("If set, ask the init script from which systemd made the unit.", None),
    "health": ("An http:// or https:// URL, tcp://HOST:PORT, or a shell command.", None),
    "health_timeout": ("Seconds after which a check has failed.", defaults.TIMEOUT),
    "health_failures": ("Failed checks in a row that fail the monitor.", defaults.FAILURES),
    "start_timeout": (
        "Seconds to pass the check after a restart outside the cluster.",
        defaults.START_TIMEOUT,
    ),
    "kill_after": ("Seconds until SIGKILL, after a check that timed out.", defaults.KILL_AFTER),
}


def _describe(name: str, short: str, long: str, required: str, *optional: str) -> str:
    parameters = (
        _PARAMETER.format(
            name=each,
            required=each == required,
            reloadable=each != "unit",
            text=text,
            default=f' default="{default}"' if default else "",
        )
        for each, (text, default) in _PARAMETERS.items()
        if each == required or each in optional
    )
    times = {"start": defaults.START_TIMEOUT, "interval": defaults.INTERVAL}
    return _AGENT.format(name=name, short=short, long=long, parameters="".join(parameters), **times)


SERVICE = _describe(
    "service",
    "A systemd unit with a health check",
    "Runs a systemd unit. A reload or re-execution of systemd is no failure, nor is a restart of"
    " the unit. With a health check, the start ends when the check passes, and failed checks fail"
    " the monitor.",
    "unit",
    *_PARAMETERS,
)
HEALTH = _describe(
    "health",
    "The health check of another resource",
    "Runs a health check. With the meta attribute container=ID, Pacemaker counts its failures for"
    " the resource ID, and recovers that.",
    "health",
    "health_timeout",
    "health_failures",
)
