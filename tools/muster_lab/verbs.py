"""The implementation and output of each verb of the `lab` command."""

import argparse
import json
import os
import sys
from collections.abc import Sequence
from dataclasses import asdict
from pathlib import Path

from fake_ec2.ports import MachineError
from muster_lab import requirements
from muster_lab.client import CHECKOUT, Lab, say_on_stderr
from muster_lab.cloud_config import user_data
from muster_lab.image import newest_package, newest_page
from muster_lab.recipe import PASSWORD, USER
from muster_lab.views import Node


def up(lab: Lab, options: argparse.Namespace) -> int:
    """Start the lab and launch nodes."""
    size = options.size or options.count
    tags = {"muster:cluster": options.cluster, "muster:size": str(size), **dict(options.tag)}
    given = _read(options.user_data)
    if options.address:
        if given is not None:
            raise MachineError("cannot use --address with --user-data: write it into the file")
        given = user_data(options.cluster, size, options.address)
    _print_nodes(
        lab.up(
            options.count,
            package=_package(lab, options),
            page=_page(options),
            tags=tags,
            user_data=given,
            stock=options.stock,
            data_disk=options.data_disk,
        )
    )
    return 0


def launch(lab: Lab, options: argparse.Namespace) -> int:
    """RunInstances."""
    tags = dict(options.tag)
    built = lab.prepare(package=options.deb) if options.deb else None
    made = lab.launch(
        options.count,
        tags=tags,
        user_data=_read(options.user_data),
        stock=options.stock,
        imds=options.imds == "on",
        metadata_tags=not options.no_metadata_tags,
        subnet_id=options.subnet,
        built=built,
        data_disk=options.data_disk,
    )
    _print_nodes(made)
    return 0


def down(lab: Lab, options: argparse.Namespace) -> int:
    """Tear down the lab, and remove the cache if requested."""
    if options.purge:
        lab.purge()
    else:
        lab.down()
    return 0


def deps(_lab: Lab, _options: argparse.Namespace) -> int:
    """Install the missing dependencies."""
    requirements.install_missing()
    if reason := requirements.why_not():
        raise MachineError(reason)
    return 0


def image(lab: Lab, options: argparse.Namespace) -> int:
    """Build the image and print its layers."""
    for each in lab.prepare(package=_package(lab, options), page=_page(options)).layers:
        print(each)
    return 0


def list_nodes(lab: Lab, options: argparse.Namespace) -> int:
    """Print the nodes."""
    nodes = lab.nodes()
    if options.json:
        print(json.dumps([asdict(each) for each in nodes], indent=2))
    else:
        _print_nodes(nodes)
    return 0


def act(lab: Lab, options: argparse.Namespace) -> int:
    """Apply the verb to each node in turn."""
    for each in options.nodes:
        match options.verb:
            case "kill":
                lab.kill(each)
            case "boot":
                lab.boot(each)
            case "freeze":
                lab.freeze(each)
            case "thaw":
                lab.thaw(each)
            case "stop":
                lab.stop(each, force=options.force)
            case "start":
                lab.start_node(each)
            case "reboot":
                lab.reboot(each)
            case "terminate":
                lab.terminate(each)
            case "hold-stops":
                lab.hold_stops(each)
            case "land-stops":
                lab.land_stops(each)
    return 0


def wait_boot(lab: Lab, options: argparse.Namespace) -> int:
    """Wait until the nodes have booted."""
    lab.wait_boot(*options.nodes, timeout=options.timeout)
    return 0


def run(lab: Lab, options: argparse.Namespace) -> int:
    """Exec the command in the node, with this process's input, output and exit code."""
    _become(lab.node_command(options.node, _command(options.command)))
    return 0


def cockpit(lab: Lab, options: argparse.Namespace) -> int:
    """Print Cockpit's address and the login credentials."""
    print(f"{lab.cockpit(options.node)}/muster  (user {USER}, password {PASSWORD})")
    return 0


def logs(lab: Lab, options: argparse.Namespace) -> int:
    """Exec journalctl on the node's journal, also after a crash or termination."""
    _become([*lab.journalctl(options.node), *options.command])
    return 0


def place(lab: Lab, options: argparse.Namespace) -> int:
    """Exec the command in the bastion or on the internet."""
    if options.verb == "aws":
        _become(lab.place_command("bastion", ["aws", *options.command]))
    _become(lab.place_command(_PLACES[options.verb], _command(options.command)))
    return 0


_PLACES = {"outside": "bastion", "internet": "internet"}


def disk(lab: Lab, options: argparse.Namespace) -> int:
    """Sync disks, or begin or end their faults."""
    match options.verb:
        case "sync":
            lab.sync(*options.nodes)
        case "repair-disks":
            lab.repair_disks(*options.nodes)
        case "stall-disk":
            lab.stall_disk(options.node, options.path)
        case "slow-disk":
            lab.slow_disk(options.node, options.path)
        case "fail-disk":
            lab.fail_disk(options.node, options.path)
        case "fill-disk":
            lab.fill_disk(options.node, options.path, options.leave * 2**20)
    return 0


def partition(lab: Lab, options: argparse.Namespace) -> int:
    """Add a partition."""
    lab.partition(*options.nodes, cut=options.cut, direction=options.direction)
    return 0


def heal(lab: Lab, _options: argparse.Namespace) -> int:
    """Remove all partitions."""
    lab.heal()
    return 0


def lose_zone(lab: Lab, options: argparse.Namespace) -> int:
    """Begin the outage of a zone."""
    lab.lose_zone(options.zone, nodes=options.nodes, calls=options.calls, listings=options.listings)
    return 0


def restore_zone(lab: Lab, options: argparse.Namespace) -> int:
    """End the outage of a zone."""
    lab.restore_zone(options.zone, land=not options.hold_stops)
    return 0


def differ(lab: Lab, options: argparse.Namespace) -> int:
    """Let the region contradict assumptions; none ends that."""
    lab.differ(*options.assumptions)
    return 0


_FAULT_FIELDS = (
    "service",
    "status",
    "code",
    "message",
    "probability",
    "delay",
    "count",
    "caller",
    "hang",
    "after",
    "lag",
    "omit",
)


def fault(lab: Lab, options: argparse.Namespace) -> int:
    """Add a fault, clear all faults, or list them."""
    given = {key: value for key in _FAULT_FIELDS if (value := getattr(options, key)) is not None}
    if options.clear:
        lab.clear_faults()
    elif options.action:
        print(lab.fault(options.action, **given))
    elif given:
        raise MachineError("cannot add a fault without an ACTION; `*` means all")
    else:
        for each in lab.faults():
            shown = {key: value for key, value in each.items() if value not in (None, "", [], 0)}
            print(json.dumps(shown))
    return 0


def calls(lab: Lab, options: argparse.Namespace) -> int:
    """Print the call log."""
    for each in lab.calls(action=options.action, caller=options.caller, service=options.service):
        if options.json:
            print(json.dumps(asdict(each)))
        else:
            print(
                f"{each.at[11:23]} {each.caller:20} {each.service}:{each.action} {each.outcome} "
                f"{each.seconds:.3f}s {each.detail}".rstrip()
            )
    return 0


def _package(lab: Lab, options: argparse.Namespace) -> Path | None:
    if options.no_muster:
        return None
    chosen: Path = options.deb or newest_package(CHECKOUT, lab.suite)
    if not chosen.exists():
        raise MachineError(f"cannot find {chosen}: build it with `make deb`")
    say_on_stderr(f"nodes get {chosen.name}")
    return chosen


def _page(options: argparse.Namespace) -> Path | None:
    if options.cockpit and options.no_muster:
        raise MachineError("cannot use --cockpit with --no-muster: the page needs muster")
    return newest_page(CHECKOUT) if options.cockpit else None


def _read(path: Path | None) -> bytes | None:
    return None if path is None else path.read_bytes()


def _command(words: Sequence[str]) -> list[str]:
    command = list(words[1:]) if words[:1] == ["--"] else list(words)
    if not command:
        raise MachineError("cannot run nothing: name a command")
    return command


def _become(line: Sequence[str]) -> None:
    sys.stdout.flush()
    os.execvp(line[0], list(line))


def _print_nodes(nodes: Sequence[Node]) -> None:
    for each in nodes:
        extra = [one for one in each.addresses if one != each.address]
        print(
            f"{each.number:3} {each.instance_id} {each.hostname:14} {each.state:13} "
            f"{each.machine:6} {each.zone} {' '.join(extra)}".rstrip()
        )
