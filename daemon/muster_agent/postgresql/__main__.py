"""Entry point: `postgresql ACTION`."""

import sys

from muster_agent import ocf

TYPE_CHECKING = False  # typing's own constant would delay a prepared action
if TYPE_CHECKING:
    from muster_common.postgresql.options import OptionError, Options

_ACTIONS = ("start", "stop", "monitor", "promote", "demote", "notify")


def main() -> int:
    """Perform one action and return its exit status."""
    action = sys.argv[1] if len(sys.argv) > 1 else ""
    if action == "meta-data":
        from muster_agent.postgresql import metadata

        print(metadata.TEXT, end="")
        return ocf.SUCCESS
    if action == "preview":
        return _preview()
    if action == "prepare":
        return _prepare()
    if action == "data":
        return _run_data_step()
    if action in {"refuse", "resign"}:
        import gc
        import os

        gc.disable()  # a failover waits for this process, including its imports and its exit
        from muster_agent.postgresql.election import fence_commands

        os._exit(fence_commands.run(sys.argv[1:]))
    if action not in {*_ACTIONS, "validate-all"}:
        print(f"usage: {sys.argv[0]} {{{'|'.join(_ACTIONS)}}}", file=sys.stderr)
        return ocf.SUCCESS if action == "usage" else ocf.ERR_UNIMPLEMENTED
    if action in {"demote", "promote", "notify"}:
        from muster_agent.postgresql import prepared

        if (status := prepared.delegate(_get_resource(), action)) is not None:
            return status
    return _perform(action)


def _get_resource() -> str:
    return ocf.resource().partition(":")[0]


def _prepare() -> int:
    from importlib import import_module

    from muster_agent.postgresql import prepared

    def load() -> None:
        for name in ("actions", "election.demotion", "election.promotion"):
            import_module(f"muster_agent.postgresql.{name}")
        import_module("concurrent.futures.thread")

    prepared.serve(_get_resource(), load, _perform)
    return ocf.SUCCESS


def _perform(action: str) -> int:
    from muster_agent.postgresql.actions import Instance
    from muster_agent.postgresql.programs import StepError
    from muster_agent.postgresql.server import Server
    from muster_common.errors import AgentError
    from muster_common.messages.stores import postgresql as messages
    from muster_common.postgresql import options as postgresql_options

    resource = _get_resource()
    given = {name: ocf.parameter(name) for name in postgresql_options.NAMES}
    options, invalid, is_guessed = usable_options(given, resource)
    if invalid is not None and (action == "validate-all" or (action == "start" and is_guessed)):
        problem = messages.OPTION_REFUSED(resource=resource, option=invalid.option, why=invalid.why)
        ocf.report(problem.sentence, problem.code, problem.fix)
        # After a start, ERR_CONFIGURED would have Pacemaker stop the other nodes' servers too.
        return ocf.ERR_ARGS if action == "start" else ocf.ERR_CONFIGURED
    if action == "validate-all":
        return ocf.SUCCESS
    server = Server(resource, ocf.parameter("CRM_meta_on_node"), options)
    instance = Instance(server, ocf.seconds("timeout", 60), given, invalid)
    candidate = ocf.parameter("CRM_meta_notify_promote_uname")
    try:
        if action == "monitor":
            return instance.monitor(is_probe=not ocf.seconds("interval", 0))
        if action == "notify":
            return instance.notify(candidate)
        if action == "demote":
            return instance.demote(candidate)
        status: int = getattr(instance, action)()
    except AgentError as failed:
        ocf.report(failed.sentence, failed.code, failed.fix)
        return failed.status
    except (StepError, OSError) as failed:
        problem = messages.ACTION_FAILED(resource=resource, action=action, why=failed)
        ocf.report(problem.sentence, problem.code, problem.fix)
        return ocf.ERR_GENERIC
    return status


def usable_options(
    given: dict[str, str], resource: str
) -> "tuple[Options, OptionError | None, bool]":
    """Return the options, with this node's last valid value in place of each invalid one.

    Also return the first error, and whether a default stands in that is unsafe to start with.
    What runs must be found and stopped in any case, or the node is fenced.
    """
    from muster_common.postgresql import options as postgresql_options

    values, first, is_guessed = dict(given), None, False
    while True:
        try:
            options = postgresql_options.parse(lambda name: values.get(name, ""), resource)
        except postgresql_options.OptionError as invalid:
            from pathlib import Path

            from muster_agent.postgresql.settings.startup import Memory

            name, first = invalid.option, first or invalid
            directory = values.get("directory") or postgresql_options.default_directory(resource)
            former = {} if name == "directory" else Memory.load(Path(directory)).options
            is_known = former.get(name, values[name]) != values[name]
            values[name] = former[name] if is_known else ""
            is_guessed |= not is_known and name not in {"settings", "extensions"}
        else:
            return options, first, is_guessed


def _run_data_step() -> int:
    """Read a `resource`, its `node` and `options`, and a `step` with its `arguments`; JSON."""
    import json

    from muster_agent.postgresql.restore import data_steps
    from muster_agent.postgresql.server import Server

    request = json.load(sys.stdin)
    options = usable_options(request["options"], request["resource"])[0]
    server = Server(request["resource"], request["node"], options)
    print(json.dumps(data_steps.perform(server, request["step"], request["arguments"])))
    return ocf.SUCCESS


def _preview() -> int:
    """Read a resource's id with its `former` and `wanted` options, and print the result; JSON."""
    import json

    from muster_agent.postgresql.server import Server
    from muster_agent.postgresql.settings.preview import preview

    request = json.load(sys.stdin)
    resource = request["resource"]
    former = usable_options(request["former"], resource)[0]
    wanted, invalid, _ = usable_options(request["wanted"], resource)
    if invalid is not None:
        print(json.dumps({"refused": f"{invalid.option}: {invalid.why}"}))
    else:
        print(json.dumps(preview(Server(resource, "", wanted), former)))
    return ocf.SUCCESS
