"""Entry point of the fence agent fence_muster; options are arguments, or else standard input.

The exit status is 0 for success, 1 for any failure, and 2 where `status` finds the instance off.
"""

import os
import sys
import time
from contextlib import suppress
from dataclasses import replace

from muster_agent.ec2 import Ec2
from muster_agent.fence import power
from muster_agent.fence.attempts import Attempts
from muster_common import paths, polling
from muster_common.aws.imds import Metadata
from muster_common.errors import AgentError
from muster_common.fence_options import Options, from_lines, validate
from muster_common.messages.cloud.fence_agent import FENCE_NO_METADATA

_SUCCESS, _FAILURE, _IS_OFF = 0, 1, 2
_PAUSE = 0.5  # seconds between requests to instance metadata


def main() -> int:
    """Perform one action and return its exit status."""
    try:
        if sys.argv[1:]:
            from muster_agent.fence.options import from_arguments  # Pacemaker needs no argparse

            given = from_arguments(sys.argv[1:])
        else:
            given = from_lines(sys.stdin)
        options = validate(given)
        if options.action == "metadata":
            from muster_agent.fence.options import metadata

            print(metadata())
        elif options.action != "validate-all":
            return _fence_database(options) if _may_fence_commits(options) else _perform(options)
    except AgentError as failed:
        _report(failed)
        return _FAILURE
    return _SUCCESS


def _may_fence_commits(options: Options) -> bool:
    """Spare other clusters the imports and queries. `reboot` has to wait, to start the instance."""
    if options.action == "off" and options.nodename:
        with suppress(OSError), open(paths.CIB_FILE, "rb") as cib:
            return b'type="postgresql"' in cib.read()
    return False


def _fence_database(options: Options) -> int:
    from muster_agent.fence.commits import CommitFence
    from muster_common.host.channel import Channel
    from muster_common.host.runner import HardenedRunner
    from muster_common.model.fence_exchange import GROUP

    try:
        fence = CommitFence(options.nodename, HardenedRunner(), Channel(GROUP))
    except OSError:
        return _perform(options)
    time.sleep(options.delay)
    if fence.race(lambda: _perform(replace(options, delay=0))):
        Attempts(options.plug, options.nodename).succeeded()
        print("Success: Cannot commit")
    # The other attempt is still inside OpenSSL or libcpg, which an ordinary exit would unload.
    sys.stdout.flush()
    os._exit(_SUCCESS)


def _perform(options: Options) -> int:
    if options.action in {"off", "reboot"}:
        time.sleep(options.delay)
    until = time.monotonic() + options.power_timeout
    metadata = Metadata()
    with Ec2(metadata, until, options.region) as ec2:
        instances = power.Instances(ec2, options)
        match options.action:
            case "monitor":
                power.state_of(instances, _own_instance(metadata, options))
            case "list" | "list-status":
                _list(instances, options)
            case "status":
                word = _word(power.state_of(instances, options.plug))
                print(f"Status: {word}")
                return _IS_OFF if word == "OFF" else _SUCCESS
            case "on":
                power.on(instances, options.plug, options.power_timeout)
                print("Success: Powered ON")
            case _:
                _off(instances, metadata, options, until)
                print("Success: Powered OFF")
                if options.action == "reboot":
                    _start_again(instances, options.plug, until - time.monotonic())
    return _SUCCESS


def _off(instances: power.Instances, metadata: Metadata, options: Options, until: float) -> None:
    attempts = Attempts(options.plug, options.nodename)
    instances.began = attempts.began
    try:
        own = _own_instance(metadata, options)
        power.off(instances, attempts, options.plug, own, until - time.monotonic())
    except AgentError as failed:
        attempts.failed(instances.began, failed.sentence)
        raise
    attempts.succeeded()


def _own_instance(metadata: Metadata, options: Options) -> str:
    """Return this instance's id. Raises AgentError."""
    until = time.monotonic() + min(options.api_timeout, options.power_timeout)
    try:
        return polling.retry(lambda: metadata.need("instance-id"), until, _PAUSE)
    except OSError as failed:
        raise AgentError(FENCE_NO_METADATA(why=failed), _FAILURE) from None


def _start_again(instances: power.Instances, target: str, seconds: float) -> None:
    """Start a fenced instance; the fence has succeeded even if this fails."""
    try:
        power.on(instances, target, seconds)
    except AgentError as failed:
        _report(failed)
    else:
        print("Success: Rebooted")


def _list(instances: power.Instances, options: Options) -> None:
    name, _, value = options.filter.partition("=")
    for instance_id, state in instances.matching(name, value).items():
        status = [_word(state)] if options.action == "list-status" else []
        print(instance_id, "", *status, sep=options.separator)


def _word(state: str) -> str:
    """Return OFF only with proof: an instance that is still stopping can write."""
    return "OFF" if state in power.OFF else "ON"


def _report(failed: AgentError) -> None:
    print(f"Failed: {failed.sentence}\n{failed.code}: {failed.fix}", file=sys.stderr)


if __name__ == "__main__":
    sys.exit(main())
