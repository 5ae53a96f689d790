"""The kind of store for ocf:muster:postgresql. Its agent does the work, from the archive."""

import json
import threading
import time
from collections.abc import Iterator, Mapping, Sequence
from contextlib import ExitStack, contextmanager, suppress
from functools import partial
from pathlib import Path
from tempfile import TemporaryDirectory
from xml.etree.ElementTree import Element

from muster.cluster import names, programs
from muster.data import cancellation, hold, postgresql_replaced
from muster.data.model import (
    BackupProof,
    Change,
    DataStore,
    Listing,
    RestorePoint,
    RestoreRequest,
    Say,
    Site,
    Step,
)
from muster.data.postgresql_results import (
    build_error,
    describe_data,
    parse_observation,
    parse_point,
)
from muster.data.text import describe_time, format_time
from muster.errors import ClientError, FailedError, Interrupted
from muster_api.json_fields import Document, flag, number, rows, text, texts
from muster_common import polling
from muster_common.aws import imds
from muster_common.pacemaker import cib_reader
from muster_common.postgresql import options as postgresql_options
from muster_common.safety.holds import Action

KIND = "postgresql"
_AGENT = "/usr/lib/ocf/resource.d/muster/postgresql"
_LONGEST = 7 * 86_400.0  # seconds for a backup or a restore
_PATIENCE = 180.0  # seconds for the first standby, beyond what the size of the database explains
_FAILURES = {
    "locate": "cannot inspect {}",
    "forecast": "cannot inspect {}",
    "prove": "cannot restore a copy of {}",
    "list": "cannot read the archive of {}",
    "snapshot": "cannot back up {}",
    "prepare": "{} was not restored, and has its present data",
    "switch": "the restore of {} has not completed",
    "await": "{} was restored, but its state is unknown",
    "beside": "cannot restore a copy of {}",
    "cleanup": "cannot delete the restored copies of {}",
    "list-replaced": "cannot list the replaced data of {}",
    "delete-replaced": "cannot delete replaced data of {}",
}
list_replaced = postgresql_replaced.list_replaced
delete_replaced = postgresql_replaced.delete_replaced


def find(cib: Element) -> Iterator[DataStore]:
    """Yield the databases."""
    return (DataStore(KIND, name) for name in _read_options(cib))


def list_points(site: Site, store: DataStore) -> Listing:
    """Return the backups, and the data that restores have replaced."""
    listed = _run(site, store, "list")
    notes = [f"a restored copy is on {node}" for node in texts(listed, "copies")]
    good = [row for row in rows(listed, "points") if not flag(row, "is_damaged")]
    if backups := [row for row in good if not flag(row, "is_replaced")]:
        first = format_time(number(backups[-1], "time") + 1)
        notes.insert(0, f"--time restores any moment since {first}")
    return Listing([*map(parse_point, rows(listed, "points"))], notes)


def take_point(site: Site, store: DataStore, label: str) -> RestorePoint:
    """Have the primary take a backup."""
    if not (primary := text(_run(site, store, "locate"), "primary")):
        raise ClientError(f"{store.name} has no primary to back up", fix="muster status")
    site.say(f"backing up {store.name} on {primary}")
    return parse_point(_run(site, store, "snapshot", primary, label=label))


def plan_restore(site: Site, store: DataStore, request: RestoreRequest) -> Change:
    """Return the restore to a point or a time. Without a primary, the default is the latest."""
    listed = _run(site, store, "list", time=request.time)
    target: Document
    is_latest = request.time is None and not request.point and not text(listed, "primary")
    if is_latest and (moment := number(listed, "end")):
        target = {"point": "", "time": None}
    elif request.time is None:
        point = _choose_point(site, store, listed, request.point)
        target, moment = {"point": point.id, "time": None}, point.time
    elif flag(listed, "reaches"):
        target, moment = {"point": "", "time": request.time}, request.time
    else:
        raise ClientError(
            f"{store.name} cannot be restored to {format_time(request.time)}",
            why="the archive has no backup from before that",
            fix=site.format_command("list", store.name),
        )
    if request.accepts_imperfect:
        target = {**target, "accepts_defects": True}
    if request.is_beside:
        summary = (
            f"A second server on one node gets the data of {describe_time(moment, site.now())}."
            f" {store.name} is not affected. An earlier copy on that node is replaced."
        )
        return Change([summary], "", partial(_perform_beside, site, store, target, moment))
    loss = f"every commit after {format_time(moment)}, and the rows of unlogged tables"
    if not target["point"] and request.time is None:
        loss = f"what was never archived, including {loss}"
    return _plan_switch(site, store, listed, target, moment, loss)


def plan_undo(site: Site, store: DataStore, *, accepts_imperfect: bool = False) -> Change:
    """Return the restore of the data that the last restore has replaced."""
    listed = _run(site, store, "list")
    replaced = [parse_point(row) for row in rows(listed, "points") if flag(row, "is_replaced")]
    if not replaced:
        raise ClientError(
            f"{store.name} has no restore to undo",
            why="there was none, or the backups from before it have expired",
            fix=site.format_command("list", store.name),
        )
    target: Document
    target, moment = {"point": replaced[0].id, "time": None}, replaced[0].time
    if accepts_imperfect:
        target = {**target, "accepts_defects": True}
    loss = f"every commit since the restore of {format_time(moment)}"
    return _plan_switch(site, store, listed, target, moment, loss)


def plan_cleanup(site: Site, store: DataStore) -> Change:
    """Return the end of a restore that has not switched, and the deletion of all copies."""

    def perform() -> list[str]:
        if cancellation.cancel_everywhere(site, store.name):
            site.say(cancellation.describe(store.name))
        nodes = texts(_run(site, store, "locate"), "copies")
        for node in nodes:
            _run(site, store, "cleanup", node)
        deleted = [f"deleted the restored copy of {store.name} on {node}" for node in nodes]
        return deleted or [f"No node has a restored copy of {store.name}."]

    summary = "A restore that has not yet switched is cancelled, and restored copies are deleted."
    return Change([summary], "", perform)


def describe_proof(_site: Site, _store: DataStore) -> str:
    """Return what `prove_backup` does."""
    return "restore the archive's newest data on one node, examine that copy, and delete it"


def prove_backup(site: Site, store: DataStore) -> BackupProof:
    """Restore all that the archive has beside the service, examine it, and delete it."""
    reply = _run_cancellable(site, store, "prove", "", {})
    lost = None if reply.get("lost_seconds") is None else number(reply, "lost_seconds")
    return BackupProof(parse_observation(reply), lost)


def _choose_point(site: Site, store: DataStore, listed: Document, typed: str) -> RestorePoint:
    for row in rows(listed, "points"):
        is_named = typed in {text(row, "id"), text(row, "label")}
        if is_named if typed else not flag(row, "is_replaced"):
            return parse_point(row)
    raise ClientError(
        f"{store.name} has no restore point {typed}".rstrip(),
        fix=site.format_command("list" if typed else "snapshot", store.name),
    )


def _plan_switch(
    site: Site, store: DataStore, listed: Document, target: Document, moment: float, loss: str
) -> Change:
    primary, is_lost = text(listed, "primary"), flag(listed, "is_lost")
    perform = partial(_perform_switch, site, store, primary, target, moment, is_lost=is_lost)
    if is_lost:
        sentence = (
            f"{store.name} starts from its archive, as of {describe_time(moment, site.now())}. The"
            " volumes of former nodes, which may have later commits, stay as they are."
        )
        return Change([sentence], loss, perform)
    summary = [
        f"{store.name} returns to {describe_time(moment, site.now())}. That data is prepared and"
        " examined beside the present data, which every node keeps. Then sessions end, and commits"
        " wait until a standby has copied the database."
    ]
    if not primary:
        summary.append("There is no primary, so `undo` will lack any unarchived commits.")
    else:
        summary.append(_describe_room_for_undo(site, store, listed, moment))
    return Change(summary, loss, perform)


def _describe_room_for_undo(site: Site, store: DataStore, listed: Document, moment: float) -> str:
    sizes = (number(row, "size") for row in rows(listed, "points") if number(row, "time") <= moment)
    fits = _run(site, store, "forecast", size=next(sizes, 0)).get("undo_fits")
    if fits:
        return "The volumes also have room for `undo`."
    return (
        f"`undo` needs room for a third copy, which the volumes {'may ' * (fits is None)}lack."
        f" `{site.format_command('cleanup', store.name, '--replaced')}` then makes room."
    )


def _perform_switch(
    site: Site, store: DataStore, node: str, target: Document, moment: float, *, is_lost: bool
) -> Sequence[str]:
    prepared, outcome = _prepare_and_switch(site, store, node, target)
    report = describe_data(store.name, prepared, moment)
    if not flag(outcome, "is_archived"):
        report.append("  the archive lacks the restore so far; `muster status` shows why")
    if not is_lost:
        report.append(f"  the way back: {site.format_command('undo', store.name)}")
    if not flag(outcome, "is_committing"):
        site.say("\n".join(report))
        raise FailedError(
            f"{store.name} was restored, but does not commit",
            why="commits still wait for a standby's copy, or no node is the primary",
            fix=cancellation.format_status(site),
        )
    return report


def _prepare_and_switch(
    site: Site, store: DataStore, node: str, target: Document
) -> tuple[Document, Document]:
    """Run two steps, so that no switch follows once this command is gone."""
    try:
        prepared = _run_cancellable(site, store, "prepare", node, target)
        plan = {key: prepared[key] for key in ("generation", "seconds")}
        return prepared, _run_cancellable(site, store, "switch", text(prepared, "node"), plan)
    except Interrupted as interrupted:
        if str(interrupted) == cancellation.describe(store.name):  # perhaps between the steps
            with suppress(ClientError, KeyboardInterrupt):
                _run(site, store, "cleanup", node, names=["restore"])
        raise


def _perform_beside(site: Site, store: DataStore, target: Document, moment: float) -> Sequence[str]:
    served = _run_cancellable(site, store, "beside", "", target)
    port, report = int(number(served, "port")), describe_data("it", served, moment)
    report.insert(0, f"a copy of {store.name} runs on {text(served, 'node')}, at 127.0.0.1:{port}")
    report += [
        f"  from a workstation: aws ssm start-session --target {text(served, 'instance_id')}"
        f" --document-name AWS-StartPortForwardingSession"
        f" --parameters portNumber={port},localPortNumber={port}",
        f"  on that node: sudo -u postgres psql -h {text(served, 'socket')} -p {port}",
        f"  to delete it: {site.format_command('cleanup', store.name)}",
    ]
    return report


def _run_cancellable(
    site: Site, store: DataStore, step: str, node: str, arguments: Document
) -> Document:
    return cancellation.run(site, store.name, partial(_run, site, store, step, node, **arguments))


def _run(
    site: Site, store: DataStore, step: str, node: str = "", /, **arguments: object
) -> Document:
    return site.run(KIND, step, {"store": store.name, **arguments}, node)


# --- on a member ---


def _read_options(cib: Element) -> dict[str, Mapping[str, str]]:
    """Return the options of each database."""
    return {
        primitive.get("id", ""): cib_reader.pairs(primitive, "instance_attributes")
        for primitive in cib.iterfind("configuration/resources//primitive")
        if ":".join(primitive.get(key, "") for key in ("class", "provider", "type"))
        == postgresql_options.AGENT
    }


def _ask_agent(step: str, arguments: Document, _say: Say | None = None) -> Document:
    given = dict(arguments)
    resource = str(given.pop("store"))
    if (options := _read_options(names.cib()).get(resource)) is None:
        raise ClientError(f"{resource} is no longer a database of the cluster", fix="muster status")
    if not postgresql_options.has_archive(options) and not step.endswith("-replaced"):
        raise ClientError(
            f"{resource} has no archive, and so no restore points",
            fix='set its option archive = "s3://BUCKET/PREFIX" (docs/postgresql.md)',
        )
    node = programs.pacemaker().node_name()
    request = {"resource": resource, "node": node, "options": options}
    stdin = json.dumps({**request, "step": step, "arguments": given})
    reply: Document = json.loads(programs.output(_AGENT, "data", stdin=stdin, seconds=_LONGEST))
    if text(reply, "error"):
        raise build_error(_FAILURES[step].format(resource), resource, step, reply)
    return {"node": node, **reply}


def _list(arguments: Document, _say: Say) -> Document:
    return {**_ask_agent("list", arguments), **_ask_agent("locate", {"store": arguments["store"]})}


def _follow_agent(step: str, arguments: Document, say: Say, cancel_file: object = "") -> Document:
    """Run a long step, and print its progress."""
    has_ended = threading.Event()
    with (
        TemporaryDirectory(prefix="muster-") as folder,
        Path(folder, "progress").open("w+", encoding="utf-8") as file,
    ):

        def relay() -> None:
            is_last = False
            while not is_last:
                is_last = has_ended.wait(0.3)
                for line in file.read().splitlines():
                    say(line)

        thread = threading.Thread(target=relay, daemon=True)
        thread.start()
        files = {"progress_file": file.name, "cancel_file": str(cancel_file)}
        try:
            return _ask_agent(step, {**arguments, **files})
        finally:
            has_ended.set()
            thread.join()


@contextmanager
def _building(copy: str, arguments: Document, say: Say) -> Iterator[cancellation.Preparation]:
    store = text(arguments, "store")
    discard = partial(_ask_agent, "cleanup", {"store": store, "names": [copy]})
    with cancellation.preparing(store, say, discard) as preparation:
        yield preparation
        if preparation.cancel_file.exists():
            raise ClientError(cancellation.describe(store))


def _prepare(arguments: Document, say: Say) -> Document:
    with _building("restore", arguments, say) as preparation, hold.restoring():
        say("restoring a backup and replaying its WAL; the service still runs")
        began = time.monotonic()
        prepared = _follow_agent("prepare", arguments, say, preparation.cancel_file)
        return {**prepared, "seconds": _PATIENCE + 3 * (time.monotonic() - began)}


def _switch(arguments: Document, say: Say) -> Document:
    plan = {key: text(arguments, key) for key in ("store", "generation")}
    with ExitStack() as held:
        with _building("restore", arguments, say) as preparation:
            _await_calm(preparation)
            held.enter_context(hold.restoring())
            preparation.commit()
            say("switching to the restored data")
            _ask_agent("switch", plan)
        say("waiting for the archive, and for a standby's copy")
        return _follow_agent("await", {**plan, "seconds": number(arguments, "seconds")}, say)


def _await_calm(preparation: cancellation.Preparation) -> None:
    """Do not give up a long preparation for a short hold, such as its own fading mark."""
    for _ in polling.attempts(time.monotonic() + _PATIENCE, 1.0):
        with suppress(ClientError):
            if not preparation.cancel_file.exists():
                hold.require_calm()
            return


def _prove(arguments: Document, say: Say) -> Document:
    with _building("proof", arguments, say) as preparation:
        return _follow_agent("prove", arguments, say, preparation.cancel_file)


def _clean_up(arguments: Document, _say: Say) -> Document:
    hold.require_calm(Action.CLEAN_UP)
    return _ask_agent("cleanup", arguments)


def _serve_beside(arguments: Document, say: Say) -> Document:
    say("restoring a backup and replaying its WAL")
    with _building("beside", arguments, say) as preparation:
        served = _follow_agent("beside", arguments, say, preparation.cancel_file)
        preparation.commit()
    return {**served, "instance_id": _read_instance_id()}


def _read_instance_id() -> str:
    try:
        return imds.Metadata().need("instance-id")
    except OSError:
        return "INSTANCE"


STEPS: Mapping[str, Step] = {
    **{step: partial(_ask_agent, step) for step in ("forecast", "locate", "snapshot")},
    **{step: partial(_ask_agent, step) for step in ("list-replaced", "delete-replaced")},
    "cleanup": _clean_up,
    "list": _list,
    "prepare": _prepare,
    "switch": _switch,
    "prove": _prove,
    "beside": _serve_beside,
}
