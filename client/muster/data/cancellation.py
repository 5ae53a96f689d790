"""Cancels a restore that a member is preparing (ADR 87).

Each operation has a directory on that member. Whoever first creates the link `decision` in it
decides between the switch and the cancellation, so "cancelled" is never followed by a switch.
"""

import fcntl
import os
import re
import secrets
import threading
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from contextvars import ContextVar
from pathlib import Path

from muster.cli import interrupts
from muster.data.model import ANY_KIND, Say, Site
from muster.errors import ClientError, Interrupted
from muster_api.json_fields import Document, flag, text, texts
from muster_common import polling

DIRECTORY = Path("/run/muster-data")
OPERATION: ContextVar[str] = ContextVar("operation", default="")  # travels with each step
CANCELLED, COMMITTED = "cancelled", "committed"
_ENDING = 300.0  # seconds for a cancelled preparation to end
_UNMARKING = 20.0  # and then for its mark to go


def run(site: Site, store: str, step: Callable[[], Document]) -> Document:
    """Make one call of `site.run`, whose step uses `preparing`. Ctrl-C cancels it, if it can.

    Raises:
        Interrupted: it says whether the restore goes on.
    """
    operation = secrets.token_hex(8)
    before = OPERATION.set(operation)
    try:
        return step()
    except KeyboardInterrupt:
        raise _request(site, store, operation) from None
    finally:
        OPERATION.reset(before)


def _request(site: Site, store: str, operation: str) -> Interrupted:
    cleanup = site.format_command("cleanup", store)
    try:
        site.say("interrupted; cancelling the restore")
        reply = site.run(ANY_KIND, "cancel", {"operation": operation})
    except (ClientError, KeyboardInterrupt) as error:
        return Interrupted(
            f"the node has not confirmed the cancellation, so the restore of {store} may go on",
            why=str(error),
            fix=cleanup,
        )
    if text(reply, "decision") == COMMITTED:
        return Interrupted(describe_too_late(store), fix=advise_following(site))
    return Interrupted(describe(store), fix=cleanup if flag(reply, "is_running") else "")


def cancel_everywhere(site: Site, store: str) -> bool:
    """Cancel what any member prepares for a store; return False if none does.

    Raises:
        ClientError: a restore goes on.
    """
    members, cancelled = _read_members(site), set()
    marked = texts(members, "restoring")
    # A restore beside the service has no mark, nor has any while a resource has failed.
    for node in dict.fromkeys([*marked, *texts(members, "online")]):
        try:
            decision = text(site.run(ANY_KIND, "cancel", {"store": store}, node), "decision")
        except ClientError as error:
            if node in marked:
                what = f"the restore on {node} was not cancelled"
                raise ClientError(what, why=error.what, fix=error.fix) from error
            continue
        if decision == COMMITTED:
            raise ClientError(describe_too_late(store), fix=advise_following(site))
        if decision:
            cancelled.add(node)
    for _ in polling.attempts(time.monotonic() + (_UNMARKING if cancelled else 0), 1.0):
        if not (marked and (marked := texts(_read_members(site), "restoring"))):
            break
    if others := sorted({*marked} - cancelled):
        raise ClientError(
            f"the restore on {others[0]} goes on",
            why="it has already switched, or is of another store",
            fix=advise_following(site),
        )
    return bool(cancelled)


def _read_members(site: Site) -> Document:
    return site.run(ANY_KIND, "members", {})


def describe(store: str) -> str:
    """Return the sentence for a cancelled restore."""
    return f"the restore was cancelled; {store} keeps its present data"


def describe_too_late(store: str) -> str:
    """Return the sentence for a restore that has switched."""
    return f"it is too late to cancel: the restore of {store} goes on without this command"


def advise_following(site: Site) -> str:
    """Return how to follow work that goes on."""
    return f"follow it with `{format_status(site)}`"


def format_status(site: Site) -> str:
    """Return `muster status` as this user would type it."""
    return site.format_command().replace("muster data", "muster status", 1)


# --- on a member ---


class Preparation:
    """One operation.

    Attributes:
        cancel_file: exists once it is cancelled. Long work polls it, and then fails.
    """

    def __init__(self, operation: str) -> None:
        if not re.fullmatch(r"[0-9a-f]{16}", operation):
            raise ClientError(f"{operation!r} is not the id of an operation")
        self.folder = DIRECTORY / operation
        self.cancel_file = self.folder / CANCELLED
        DIRECTORY.mkdir(mode=0o700, exist_ok=True)
        self.folder.mkdir(exist_ok=True)

    def commit(self) -> None:
        """Pass the point after which nobody can cancel. Raises ClientError if somebody has."""
        if self.decide(COMMITTED) != COMMITTED:
            raise ClientError("the restore was cancelled")

    def decide(self, wanted: str) -> str:
        """Return CANCELLED or COMMITTED, whichever was wanted first."""
        with suppress(FileExistsError):
            os.symlink(wanted, self.folder / "decision")
        if (decision := os.readlink(self.folder / "decision")) == CANCELLED:
            self.cancel_file.touch()
        return decision

    def is_running(self) -> bool:
        """Return True while its step runs."""
        with (self.folder / "lock").open("a") as lock:
            try:
                fcntl.flock(lock, fcntl.LOCK_SH | fcntl.LOCK_NB)
            except BlockingIOError:
                return True
        return False


@contextmanager
def preparing(store: str, say: Say, discard: Callable[[], object]) -> Iterator[Preparation]:
    """Let Ctrl-C and `cleanup` cancel the block until it commits. No signal kills its programs.

    Args:
        store: its name.
        say: the step's.
        discard: deletes what a cancelled block has built.

    Raises:
        KeyboardInterrupt: a signal has arrived; the block has ended by now.
        ClientError: it was cancelled from elsewhere.
    """
    preparation = Preparation(OPERATION.get() or secrets.token_hex(8))
    name = preparation.folder / "store"
    with (preparation.folder / "lock").open("a") as lock, _cancel_on_signal(preparation, say):
        fcntl.flock(lock, fcntl.LOCK_EX)
        if preparation.cancel_file.exists():  # the request has overtaken the step
            raise ClientError(describe(store))
        name.write_text(store, "utf-8")
        try:
            yield preparation
        except ClientError:
            if not preparation.cancel_file.exists():
                raise
            try:
                discard()
            except ClientError as error:
                say(f"the copy stays until `muster data cleanup`: {error.why or error.what}")
            raise ClientError(describe(store)) from None
        finally:
            name.unlink()


@contextmanager
def _cancel_on_signal(preparation: Preparation, say: Say) -> Iterator[None]:
    has_ended, has_arrived = threading.Event(), threading.Event()

    def watch() -> None:
        while not has_ended.is_set():
            if signals.wait(0.1):
                has_arrived.set()
                is_late = preparation.decide(CANCELLED) == COMMITTED
                say("the switch has begun, and completes first" if is_late else "ending the work")

    with interrupts.postponed() as signals:
        watcher = threading.Thread(target=watch, daemon=True)
        watcher.start()
        try:
            yield
        except ClientError:
            if not (has_arrived.is_set() and preparation.cancel_file.exists()):
                raise
        finally:
            has_ended.set()
            watcher.join()
    if has_arrived.is_set():
        raise KeyboardInterrupt


def cancel(arguments: Document, _say: Say) -> Document:
    """Cancel an `operation`, or all of a `store`. Return the `decision`, "" if there is none."""
    if operation := text(arguments, "operation"):
        decisions = {(own := Preparation(operation)): own.decide(CANCELLED)}
    else:
        decisions = dict(_cancel_all(text(arguments, "store")))
    if COMMITTED in decisions.values():
        return {"decision": COMMITTED}
    waits = polling.attempts(time.monotonic() + _ENDING, 0.2)
    is_running = all(any(each.is_running() for each in decisions) for _ in waits)
    return {"decision": CANCELLED if decisions else "", "is_running": is_running}


def _cancel_all(store: str) -> Iterator[tuple[Preparation, str]]:
    for name in DIRECTORY.glob("*/store"):
        with suppress(FileNotFoundError):
            if name.read_text("utf-8") == store:
                preparation = Preparation(name.parent.name)
                decision = preparation.decide(CANCELLED)
                if preparation.is_running():
                    yield preparation, decision
                else:  # its step was killed; a program of it may still poll the file
                    name.unlink()
