"""Tells `muster plan` what a change of options would do. It leaves the real server alone."""

from collections.abc import Mapping
from contextlib import suppress
from typing import Any

from muster_agent.postgresql import selinux
from muster_agent.postgresql.programs import StepError
from muster_agent.postgresql.server import Server
from muster_agent.postgresql.settings import configuration, startup, trial
from muster_common.postgresql import settings as postgresql_settings
from muster_common.postgresql.options import Options

_RUNNING = """SELECT lower(name), setting FROM pg_settings
WHERE context = 'postmaster' AND coalesce(sourcefile, '') NOT LIKE '%/postgresql.auto.conf'"""


def preview(server: Server, former: Options) -> dict[str, Any]:
    """Return the result for the server's options, which are to replace `former`.

    It has `refused` or `unchecked` with a reason. Or it has the names of the settings to `reload`
    and to `restart` for, whether that `lowers` a limit, and the options' `fingerprint`.
    A new port adds the old and the new one as `ports`, or has only `port_refused` with a reason.
    """
    if (port := server.options.port) == former.port:
        return _try_settings(server, former)
    if advice := selinux.check_port(server.program("pg_ctl"), port):
        return {"port_refused": advice}
    return _try_settings(server, former) | {"ports": [former.port, port]}


def _try_settings(server: Server, former: Options) -> dict[str, Any]:
    old, new = dict(former.settings), dict(server.options.settings)
    changed = postgresql_settings.changed(old, new)
    fingerprint = startup.fingerprint(server.options)
    try:
        with trial.prepared(server, new, old) as scratch:
            fixed = scratch.run(server.options.extensions)
            # A server may run with a higher limit than the settings say.
            is_change = fingerprint != startup.fingerprint(former)
            limits = configuration.LIMITS.keys() & new.keys() if is_change else set()
            values = {name: scratch.value(name) for name in sorted(fixed & {*changed, *limits})}
    except trial.RefusedError as refused:
        return {"refused": str(refused)}
    except (StepError, OSError) as failed:
        return {"unchecked": str(failed)}
    floored = configuration.wanted_limits(new, ())
    values |= {name: str(floored[name]) for name in floored.keys() & values.keys()}
    before = {name: old.get(name, "") for name in values} | _running(server, values)
    restart = [name for name, value in values.items() if value != before[name]]
    defaults = configuration.default_limits(server.data)
    lowers = any(
        int(values[name]) < (int(before[name]) if before[name].isdecimal() else defaults[name])
        for name in restart
        if name in configuration.LIMITS
    )
    reload = [name for name in changed if name not in fixed]
    if former.archive != server.options.archive:
        (reload if former.archive and server.options.archive else restart).append("archive")
    return {"reload": reload, "restart": restart, "lowers": lowers, "fingerprint": fingerprint}


def _running(server: Server, names: Mapping[str, str]) -> dict[str, str]:
    with suppress(StepError):
        return {row[0]: "".join(row[1:]) for row in server.query(_RUNNING) if row[0] in names}
    return {}
