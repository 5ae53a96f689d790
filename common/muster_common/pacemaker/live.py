"""Builds and runs the commands of Pacemaker's tools. No other module names them (ADR 56).

The functions return commands, which a caller can print, plan or give to `Tools.run`. The methods of
`Tools` query the cluster and the scheduler. Agents load this module, so it imports little.
"""

from __future__ import annotations

from collections.abc import Callable, Collection

TYPE_CHECKING = False  # typing's own constant costs 4 ms of import, and ElementTree 10
if TYPE_CHECKING:
    from xml.etree.ElementTree import Element

    from muster_common.host.runner import Runner, RunResult
    from muster_common.messages.message import Problem
    from muster_common.pacemaker.transition import Action

Command = tuple[str, ...]
Failure = Callable[[Command, str], Exception]
"""Makes the caller's error from a command and the reason why it failed."""

NO_SUCH_OBJECT = 105  # an exit status of the tools
SIMULATION_TIMEOUT = 120.0  # seconds for each run of the scheduler on a large cluster

# --- attributes -----------------------------------------------------------------------------------


def set_attribute(node: str, name: str, value: str | None, *, transient: bool = False) -> Command:
    """Set a node's attribute, which is in the CIB when the command returns; None deletes it."""
    lifetime = ("--lifetime", "reboot") if transient else ()
    return ("crm_attribute", "--node", node, "--name", name, *lifetime, *_update(value))


def publish(name: str, value: str | None, *, node: str = "", private: bool = False) -> Command:
    """Hand a transient attribute to the attribute manager, without waiting; None deletes it.

    Args:
        name: the attribute.
        value: its value.
        node: its owner; "" for this node.
        private: it reaches the members, but not the CIB and the scheduler.
    """
    where = (*((f"--node={node}",) if node else ()), *(("--private",) if private else ()))
    change = "--delete" if value is None else f"--update={value}"
    return ("attrd_updater", f"--name={name}", *where, change)


def set_property(name: str, value: str | None) -> Command:
    """Set a cluster property; None deletes it."""
    return ("crm_attribute", "--name", name, *_update(value))


def _update(value: str | None) -> Command:
    if value is None:
        return ("--delete",)
    # As a word of its own, "-INFINITY" would be parsed as options.
    return (f"--update={value}",) if value.startswith("-") else ("--update", value)


# --- the CIB --------------------------------------------------------------------------------------


def create(section: str, element: Element) -> Command:
    """Add an element to a section of the configuration; it fails if the id exists."""
    return ("cibadmin", "--create", "--scope", section, "--xml-text", _text(element))


def create_or_modify(section: str, element: Element) -> Command:
    """Merge an element into the one with its id, or add it."""
    how = ("--modify", "--allow-create")
    return ("cibadmin", *how, "--scope", section, "--xml-text", _text(element))


def create_or_modify_from_input(section: str) -> Command:
    """Like `create_or_modify`, for the element on standard input."""
    return ("cibadmin", "--modify", "--allow-create", "--scope", section, "--xml-pipe")


def modify_at(xpath: str, element: Element) -> Command:
    """Merge an element into the one at a path, in one step; it fails if the path has none."""
    return ("cibadmin", "--modify", "--xpath", xpath, "--xml-text", _text(element))


def replace(section: str, element: Element) -> Command:
    """Replace the element with the same id."""
    return ("cibadmin", "--replace", "--scope", section, "--xml-text", _text(element))


def replace_from_input() -> Command:
    """Replace an element by the one on standard input, which may hold secrets."""
    return ("cibadmin", "--replace", "--xml-pipe")


def delete(section: str, element: Element) -> Command:
    """Delete the element that has this one's tag and attributes, if there is one."""
    return ("cibadmin", "--delete", "--scope", section, "--xml-text", _text(element))


def delete_at(xpath: str) -> Command:
    """Delete the element at a path, if there is one."""
    return ("cibadmin", "--delete", "--xpath", xpath)


def delete_all_at(xpath: str) -> Command:
    """Delete all elements at a path, if there are any, in one step."""
    return ("cibadmin", "--delete-all", "--force", "--xpath", xpath)


def move_to_end(group: Element, members: Collection[str]) -> Command:
    """Make primitives the last of their group, which was parsed with its comments."""
    from xml.etree.ElementTree import Element, SubElement

    patch, top = Element("diff", format="2"), "/cib/configuration/resources"
    for position, name in enumerate(members, len(group) - len(members)):
        path = f"{top}/group[@id='{group.get('id')}']/primitive[@id='{name}']"
        SubElement(patch, "change", operation="move", path=path, position=str(position))
    return ("cibadmin", "--patch", "--sync-call", "--xml-text", _text(patch))


def upgrade_schema() -> Command:
    """Raise the CIB's schema, as pcs does for a feature that needs it."""
    return ("cibadmin", "--upgrade", "--force")


def set_admin_epoch(epoch: int) -> Command:
    """Set the part of the CIB's version that outranks the others."""
    return ("cibadmin", "--modify", "--xml-text", f'<cib admin_epoch="{epoch}"/>')


def set_ticket_attribute(ticket: str, name: str, value: str) -> Command:
    """Write to a ticket's state. With cibadmin, Pacemaker 3 would hold an election."""
    return ("crm_ticket", "--ticket", ticket, "--set-attr", name, "--attr-value", value)


def delete_ticket_state(ticket: str) -> Command:
    """Delete a ticket's state; it ends with `NO_SUCH_OBJECT` if there is none."""
    return ("crm_ticket", "--ticket", ticket, "--cleanup")


def _text(element: Element) -> str:
    from xml.etree.ElementTree import tostring

    return tostring(element, encoding="unicode").replace(" />", "/>")


# --- resources ------------------------------------------------------------------------------------


def move(resource: str, node: str, *, promoted: bool, lifetime: str) -> Command:
    """Move a resource or its promoted role, by a constraint that expires.

    Args:
        resource: its id.
        node: the destination; "" for any other node.
        promoted: whether to move the promoted role.
        lifetime: the constraint's, in ISO 8601.
    """
    where = (*(("--node", node) if node else ()), *(("--promoted",) if promoted else ()))
    return ("crm_resource", "--move", "--resource", resource, *where, "--lifetime", lifetime)


def delete_location(constraint: str) -> Command:
    """Delete one location constraint; `crm_resource --clear` would delete all bans too."""
    from xml.etree.ElementTree import Element

    return delete("constraints", Element("rsc_location", id=constraint))


def wait_for_idle(seconds: float) -> Command:
    """Wait until Pacemaker has no actions left; it fails after so many seconds."""
    return ("crm_resource", "--wait", f"--timeout={seconds:.0f}s")


def disable(resource: str) -> Command:
    """Have a resource stopped."""
    stopped = ("--meta", "--set-parameter", "target-role", "--parameter-value", "Stopped")
    return ("crm_resource", "--resource", resource, *stopped)


def fail(resource: str, node: str) -> Command:
    """Report a resource as failed on a node, so that Pacemaker recovers it."""
    return ("crm_resource", "--fail", "--resource", resource, "--node", node)


def cleanup(resource: str, node: str, *, alone: bool = False) -> Command:
    """Clear failures on a node: those of a resource's group or clone, or of the resource alone."""
    only = ("--force",) if alone else ()
    return ("crm_resource", "--cleanup", *only, f"--resource={resource}", f"--node={node}")


def refresh(resource: str, node: str = "") -> Command:
    """Forget a resource's history and probe it again; "" stands for all nodes."""
    where = ("--node", node) if node else ()
    return ("crm_resource", "--refresh", "--resource", resource, *where)


# --- nodes ----------------------------------------------------------------------------------------


def fence(node: str, seconds: float) -> Command:
    """Reboot a node by its fence device, and wait for the result."""
    return ("stonith_admin", "--reboot", node, f"--timeout={seconds:.0f}")


def monitor_fence_device(device: str, seconds: float) -> Command:
    """Run a fence device's monitor on this node; it fails unless the device responds."""
    return ("stonith_admin", "--query", device, f"--timeout={seconds:.0f}")


def confirm_fence(node: str) -> Command:
    """Declare that a node is off. The caller must have proof."""
    return ("stonith_admin", "--confirm", node)


def clear_fence_history(node: str) -> Command:
    """Forget the fences of a node."""
    return ("stonith_admin", "--history", node, "--cleanup")


def forget_node(node: str) -> Command:
    """Remove a node from Pacemaker's caches and from the CIB."""
    return ("crm_node", "--force", "--remove", node)


# --- queries, for callers that keep the output as it is ------------------------------------------


def query_cib(*, local: bool = False) -> Command:
    """Print the CIB with its status. This node's own copy is available without a DC."""
    return ("cibadmin", "--query", *(("--local",) if local else ()))


def query_ticket_states() -> Command:
    """Print the tickets' states; it fails if there are none."""
    return ("cibadmin", "--query", "--xpath", "/cib/status/tickets")


def query_status(*, fence_history: bool = False) -> Command:
    """Print the cluster's state as XML, on request with every fence."""
    return ("crm_mon", "--output-as=xml", *(("--fence-history=3",) if fence_history else ()))


def query_controller(node: str) -> Command:
    """Print the state of a node's controller as XML."""
    return ("crmadmin", f"--status={node}", "--output-as=xml")


def query_full_status(*, xml: bool) -> Command:
    """Print all that crm_mon knows, for a report."""
    shown = ("--inactive", "--failcounts", "--fence-history=3")
    return ("crm_mon", "--one-shot", *shown, *(("--output-as=xml",) if xml else ()))


def query_meta_attribute(resource: str, name: str) -> Command:
    """Print a resource's meta attribute, which it may inherit."""
    return ("crm_resource", "--resource", resource, "--meta", "--get-parameter", name)


def query_version(*, features: bool = False) -> Command:
    """Print Pacemaker's version, on request with the features of its build."""
    return ("pacemakerd", "--features" if features else "--version")


def verify(file: str) -> Command:
    """Validate the CIB in a file. Warnings make it fail too."""
    return ("crm_verify", "--xml-file", file)


# --- running them ---------------------------------------------------------------------------------


def failing_with(problem: Problem) -> Failure:
    """Return the `Failure` that makes a HelperError with this problem."""
    from muster_common.errors import HelperError

    return lambda _command, why: HelperError(problem.because(why), refused=False)


def _command_failed(command: Command, why: str) -> Exception:
    from muster_common.messages.cluster.running import COMMAND_FAILED

    return failing_with(COMMAND_FAILED(command=" ".join(command[:2])))(command, why)


def _read_cause(ran: RunResult) -> str:
    """Return why a tool failed. With `--output-as=xml`, its errors are inside the document."""
    from dataclasses import replace
    from xml.etree import ElementTree

    try:
        status = ElementTree.fromstring(ran.out).find("status")  # noqa: S314 - Pacemaker's own
    except ElementTree.ParseError:
        status = None
    if status is None:
        return ran.words()
    errors = "; ".join(error.text or "" for error in status.iterfind("errors/error"))
    return replace(ran, out=errors or status.get("message", "")).words()


class Tools:
    """Pacemaker's tools, run by the caller's runner.

    Every method raises what the runner raises, and `failure`'s error if a tool fails or its output
    is unusable. By default both are HelperError.
    """

    def __init__(self, run: Runner, timeout: float, failure: Failure = _command_failed) -> None:
        """Use a timeout in seconds for each command."""
        self._run, self._timeout, self._failure = run, timeout, failure

    def run(self, command: Command, stdin: bytes = b"") -> str:
        """Run a command that must succeed, and return its output."""
        return self._checked(command, self.attempt(command, stdin))

    def attempt(self, command: Command, stdin: bytes = b"") -> RunResult:
        """Run a command, whatever its exit status."""
        if stdin:
            return self._run(command, timeout=self._timeout, stdin=stdin)
        return self._run(command, timeout=self._timeout)

    def cib(self, *, local: bool = False) -> Element:
        """Return the CIB; see `query_cib`."""
        return self._xml(query_cib(local=local))

    def empty_cib(self) -> Element:
        """Return an empty CIB with the schema of the installed Pacemaker."""
        return self._xml(("cibadmin", "--empty"))

    def status(self, *, fence_history: bool = False) -> Element:
        """Return the cluster's state, which `crm_mon.py` reads."""
        return self._xml(query_status(fence_history=fence_history))

    def is_idle(self, dc: str) -> bool:
        """Return True if that node is the DC, and has no transition under way."""
        state = self._xml(query_controller(dc))
        return state.find("*[@state='S_IDLE']") is not None

    def node_name(self) -> str:
        """Return this node's name in the cluster."""
        return self.run(("crm_node", "--name")).strip()

    def known_nodes(self) -> frozenset[str]:
        """Return the names in this node's controller; remote nodes are not among them."""
        lines = map(str.split, self.run(("crm_node", "--list")).splitlines())
        return frozenset(words[1] for words in lines if len(words) > 1)  # id, name, state

    def published(self, name: str) -> dict[str, str]:
        """Return node -> value of a transient attribute, which may be private."""
        import re

        # The exit status for an attribute that was never set differs between releases.
        printed = self.attempt(("attrd_updater", f"--name={name}", "--query", "--all")).out
        return dict(re.findall(r'host="([^"]+)" value="([^"]*)"', printed))

    def agents(self, standard: str) -> list[str]:
        """Return the installed agents of a standard."""
        return self.attempt(("crm_resource", "--list-agents", standard)).out.split()

    def agent_metadata(self, agent: str) -> str | None:
        """Return an agent's metadata, None if the agent is not installed."""
        ran = self.attempt(("crm_resource", f"--show-metadata={agent}"))
        return ran.out if ran.code == 0 else None

    def push_difference(self, before: str, after: str) -> bool:
        """Apply the difference of two files to the CIB; return False if they are equal.

        That is atomic, and preserves what Pacemaker has changed in the meantime.
        """
        compare = ("crm_diff", "--no-version", "--original", before, "--new", after)
        ran = self.attempt(compare)
        if ran.code == 0:
            return False
        if ran.code != 1 or not ran.out.strip():  # 1 means that they differ, as with diff(1)
            raise self._failure(compare, f"crm_diff: {ran.words()}")
        self.run(("cibadmin", "--patch", "--sync-call", "--xml-pipe"), ran.out.encode())
        return True

    # The scheduler assumes that every action succeeds, and that every probe finds nothing running.

    def pending(self, cib: Element) -> tuple[Action, ...]:
        """Return the actions of a CIB's next transition."""
        return self._transition(cib, saves=False)[0]

    def caused(self, before: Element, after: Element) -> tuple[Action, ...]:
        """Return the actions that follow from a change of the CIB, and are not pending already."""
        pending = self.pending(before)
        return tuple(each for each in self.pending(after) if each not in pending)

    def step(self, cib: Element) -> tuple[tuple[Action, ...], Element]:
        """Return the actions of the next transition, and a new CIB with their results."""
        return self._transition(cib, saves=True)

    def predict(self, cib: Element) -> tuple[Action, ...]:
        """Return the actions of the next two transitions: scores depend on where resources run."""
        first, between = self.step(cib)
        return (*first, *self.pending(between)) if first else ()

    def settle(self, cib: Element) -> tuple[tuple[Action, ...], Element]:
        """Return what `predict` does, and a new CIB with the results."""
        first, between = self.step(cib)
        second, after = self.step(between) if first else ((), between)
        return (*first, *second), after

    def status_of(self, cib: bytes) -> Element:
        """Return the state that a CIB records, in crm_mon's format."""
        command = ("crm_simulate", "--xml-pipe", "--output-as=xml")
        return self._parsed(command, self._simulate(command, cib, saves=False)[0].out)

    def after_loss(self, cib: bytes, *, down: Collection[str], up: Collection[str]) -> bytes:
        """Return the CIB after Pacemaker has recovered from the loss of nodes, assuming quorum.

        Pacemaker 3.0.0 prints no more XML once it has changed a node's state.
        """
        command = (
            *("crm_simulate", "--xml-pipe", "--quorum=true"),
            *(f"--node-up={name}" for name in sorted(up)),
            *(f"--node-fail={name}" for name in sorted(down)),
        )
        ran, saved = self._simulate(command, cib, saves=True)
        # Without its closing status, the saved CIB may be only a copy of the input.
        if "Revised Cluster Status" not in ran.out:
            raise self._failure(command, _read_cause(ran))
        return saved

    def _transition(self, cib: Element, *, saves: bool) -> tuple[tuple[Action, ...], Element]:
        from xml.etree import ElementTree

        from muster_common.pacemaker import transition

        command = ("crm_simulate", "--xml-pipe", "--run", "--output-as=xml")
        given = ElementTree.tostring(cib)
        ran, saved = self._simulate(command, given, saves=saves)
        try:
            actions = transition.actions(self._checked(command, ran))
        except ValueError as error:
            raise self._failure(command, str(error)) from None
        if not saves:
            return actions, cib
        return actions, self._parsed(command, saved if saved or actions else given)

    def _simulate(self, command: Command, cib: bytes, *, saves: bool) -> tuple[RunResult, bytes]:
        """Return crm_simulate's result, and the CIB that it has saved, if any."""
        from pathlib import Path

        from muster_common.host import scratch

        try:
            with scratch.open_directory("muster-simulation-") as folder:
                after = Path(folder, "after.xml")
                saving = ("--simulate", f"--save-output={after}") if saves else ()
                # It works on a copy, by default in Pacemaker's directory, which may be read-only.
                shadow = {"CIB_shadow_dir": folder}
                ran = self._run(
                    (*command, *saving), timeout=self._timeout, stdin=cib, environment=shadow
                )
                return ran, after.read_bytes() if after.exists() else b""
        except OSError as error:
            raise self._failure(command, str(error)) from None

    def _checked(self, command: Command, ran: RunResult) -> str:
        if ran.code != 0:
            raise self._failure(command, _read_cause(ran))
        return ran.out

    def _xml(self, command: Command) -> Element:
        return self._parsed(command, self.run(command))

    def _parsed(self, command: Command, document: str | bytes) -> Element:
        from xml.etree import ElementTree

        try:
            return ElementTree.fromstring(document)  # noqa: S314 - Pacemaker's own output
        except ElementTree.ParseError as error:
            raise self._failure(command, f"no XML: {error}") from None
