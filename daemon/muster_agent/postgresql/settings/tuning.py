"""The job that applies changed options to a running server (ADR 71).

The monitor starts each pass, with the current options. `reload-agent` would not do: Pacemaker
omits it for an instance whose last action was a demotion.
"""

from collections.abc import Iterator, Mapping
from contextlib import suppress

from muster_agent.postgresql import scores
from muster_agent.postgresql.election import demotion
from muster_agent.postgresql.jobs import Task
from muster_agent.postgresql.pacemaker import NEVER, SCORE, View, report
from muster_agent.postgresql.programs import StepError, log
from muster_agent.postgresql.replication import voting
from muster_agent.postgresql.rules import Record
from muster_agent.postgresql.scores import Fitness
from muster_agent.postgresql.server import Server
from muster_agent.postgresql.settings import application, configuration, rollout, startup
from muster_agent.postgresql.settings.rollout import Situation, Stage, Step
from muster_common.messages.message import Message
from muster_common.messages.stores import postgresql_settings as messages
from muster_common.pacemaker.attributes import SETTINGS_CONSENT, SETTINGS_STAGE
from muster_common.postgresql import settings as postgresql_settings
from muster_common.postgresql.options import OptionError
from muster_common.postgresql.settings import Settings
from muster_common.safety import activity, holds

TOPIC = "settings"
# Seconds until the next pass.
_SOON, _HELD, _SETTLED, _AFTER_FAILURE = 0.0, 10.0, 60.0, 300.0
# Seconds for a shutdown, for the other members to react, and for a standby to vote again.
_SHUTDOWN, _REACTION, _RETURN = 60.0, 30.0, 120.0
# Reading pg_file_settings sets pending_restart, even if the session began before the signal.
_RUNNING = """SELECT count(*) FROM pg_file_settings;
SELECT 'pending', lower(name) FROM pg_settings WHERE pending_restart"""
_STREAMING = "SELECT application_name FROM pg_stat_replication WHERE state = 'streaming'"


def _announce(server: Server) -> None:
    """Show that changed options are not in effect yet."""
    applying = report("current", messages.SETTINGS_APPLYING, "they are being validated")
    server.pacemaker.note(None, TOPIC, applying)


def withdraw(server: Server) -> None:
    """Delete what this job has published. Raises StepError."""
    pacemaker = server.pacemaker
    pacemaker.publish(SETTINGS_STAGE, None)
    for topic in (TOPIC, application.TOPIC):
        pacemaker.note(None, topic, None)


class Tuning:
    """One pass. `given` are the options as text, and `invalid` is the error of one of them."""

    def __init__(
        self, server: Server, given: Mapping[str, str], invalid: OptionError | None = None
    ) -> None:
        self._server, self._given, self._invalid = server, given, invalid
        self._pacemaker = server.pacemaker
        self._fingerprint = startup.fingerprint(server.options)
        self._wanted = dict(server.options.settings)

    def run(self) -> float:
        """Reload, restart if it is this node's turn, and return the seconds to the next pass."""
        server = self._server
        server.markers.clear_restart()
        view = self._pacemaker.read()
        if view.record is None or view.is_in_maintenance:
            return _HELD
        if (invalid := self._invalid) is not None:
            why = f"{invalid.option}: {invalid.why}"
            return self._publish(Stage.REFUSED, messages.SETTINGS_REFUSED, why, _SETTLED)
        is_primary = server.markers.read_mode().is_promoted
        if startup.Memory.load(server.directory).fingerprint != self._fingerprint:
            _announce(server)
            self._configure_archive()
        memory = self._remember(view)
        configuration.load(server, "pg_hba.conf", has_changed=configuration.write_access(server))
        if is_primary:
            application.repeat(server, view)
        else:
            self._pacemaker.note(view, application.TOPIC, None)
        try:
            refused = startup.refusal(server)
        except (StepError, OSError) as failed:
            why = f"they could not be validated: {failed}"
            return self._publish(Stage.HELD, messages.SETTINGS_PENDING, why, _SETTLED)
        if refused is not None:
            return self._publish(Stage.REFUSED, messages.SETTINGS_REFUSED, refused, _SETTLED)
        return self._apply(view, view.record, memory, is_primary=is_primary)

    def _configure_archive(self) -> None:
        """Prepare a standby for a changed archive. The primary's own job reports a failure."""
        if (archive := configuration.archive(self._server)) is not None:
            with suppress(OSError):
                archive.configure()

    def _remember(self, view: View) -> startup.Memory:
        """Note a change of the options. An upgrade alone is none, so it restarts nothing."""
        memory = startup.Memory.load(self._server.directory)
        has_changed = memory.fingerprint not in {"", self._fingerprint} or any(
            stage in {Stage.PENDING, Stage.RESTARTING} for stage in self._stages(view).values()
        )
        return startup.remember(
            self._server,
            options=dict(self._given),
            fingerprint=self._fingerprint,
            has_changed=memory.has_changed or has_changed,
        )

    def _apply(
        self, view: View, record: Record, memory: startup.Memory, *, is_primary: bool
    ) -> float:
        server, started = self._server, startup.started_with(self._server)
        effective = configuration.effective(
            server,
            self._wanted,
            memory.limits,
            reads_archive=record.timeline == 0,
            is_primary=is_primary,
        )
        if has_changed := configuration.write_settings(server, effective):
            log(f"{server.resource}: reloading the settings")
        configuration.load(server, "postgresql.conf", has_changed=has_changed)
        found = {tuple(row) for row in server.query(_RUNNING)}
        # A restart that only postgresql.auto.conf has made pending is the administrator's to do.
        changed = postgresql_settings.changed(started, effective)
        pending = [name for name in changed if ("pending", name) in found]
        if not pending:
            limits = sorted({*memory.limits, *(configuration.LIMITS.keys() & self._wanted.keys())})
            startup.remember(server, good=self._wanted, limits=limits)
            return self._settled(view, record, memory, effective)
        names = ", ".join(pending)
        follows_limits = not is_primary and {*pending} <= configuration.LIMITS.keys()
        if not (memory.has_changed or follows_limits):
            why = f"it needs a restart for {names}, which follows the next change of the settings"
            return self._publish(Stage.DIFFERS, messages.SETTINGS_DIFFER, why, _SETTLED)
        return self._take_turn(
            view, record, names, lowers=_lowers_limits(started, effective, pending)
        )

    def _settled(
        self, view: View, record: Record, memory: startup.Memory, effective: Settings
    ) -> float:
        former = configuration.former_limits(self._server, memory.limits)
        limits = configuration.wanted_limits(self._wanted, former)
        if kept := [name for name, value in limits.items() if effective[name] != str(value)]:
            why = f"{record.primary} must lower {', '.join(kept)} first"
            under_way = {Stage.UNHEARD, Stage.PENDING, Stage.RESTARTING}
            if self._stages(view).get(record.primary) in under_way:
                return self._publish(Stage.READY, messages.SETTINGS_APPLYING, why)
            return self._publish(Stage.READY, messages.SETTINGS_DIFFER, why, _HELD)
        return self._publish(Stage.CURRENT, None, "", _SETTLED)

    # --- restarts ---

    def _take_turn(self, view: View, record: Record, names: str, *, lowers: bool) -> float:
        step, why = self._decide(view, record, lowers=lowers)
        if step not in {Step.QUEUE, Step.HOLD}:
            # Claim first, then decide again: of two claims, the later one sees the earlier.
            self._publish(Stage.RESTARTING, messages.SETTINGS_APPLYING, f"restarting for {names}")
            self._checkpoint()
            claimed = self._await_claim()
            if claimed is None or claimed.record != record:
                step, why = Step.QUEUE, "the cluster is changing"
            else:
                view = claimed
                step, why = self._decide(view, record, lowers=lowers)
        if step is Step.QUEUE:
            return self._publish(Stage.PENDING, messages.SETTINGS_APPLYING, f"{names}: {why}")
        if step is Step.HOLD and why == rollout.LAST_STANDBY:
            return self._publish(Stage.HELD, messages.SETTINGS_NEED_PAUSE, self._fingerprint, _HELD)
        if step is Step.HOLD:
            return self._publish(Stage.HELD, messages.SETTINGS_PENDING, f"{names}: {why}", _HELD)
        log(f"{self._server.resource}: {step.name.lower().replace('_', ' ')} for {names}")
        if step is Step.SWITCH_OVER:
            return self._switch_over(view, names)
        if self._server.node == record.primary:
            self._restart_primary()
        else:
            self._restart_standby(view)
        return _SOON

    def _decide(self, view: View, record: Record, *, lowers: bool) -> tuple[Step, str]:
        server = self._server
        activities = activity.of_status(self._pacemaker.read_status())
        under_way = holds.reason(holds.Action.RESTART_DATABASE, activities)
        if under_way is not None:
            is_brief = under_way.kind is activity.Kind.APPLY
            return Step.QUEUE if is_brief else Step.HOLD, under_way.description
        if view.is_in_maintenance or not view.is_settled():
            return Step.HOLD, "the resource is unmanaged, or a member is missing"
        if (server.node == record.primary) != server.markers.read_mode().is_promoted:
            return Step.HOLD, "the primary is changing"
        consents = (self._pacemaker.attribute(view, name, SETTINGS_CONSENT) for name in view.online)
        return rollout.next_step(
            Situation(
                server.node,
                record,
                self._stages(view),
                self._streaming(view, record),
                are_voters_changing=self._are_voters_changing(view, record),
                lowers_limits=lowers,
                may_pause=self._fingerprint in consents,
            )
        )

    def _streaming(self, view: View, record: Record) -> list[str]:
        with suppress(StepError):
            rows = self._server.query(_STREAMING, record.primary)
            return [name for name in view.online if [name[:63]] in rows]
        return []

    def _are_voters_changing(self, view: View, record: Record) -> bool:
        with suppress(StepError):
            return voting.is_changing(self._server, view, record)
        return True

    def _checkpoint(self) -> None:
        """Write the dirty buffers while clients are still served."""
        with suppress(StepError):
            self._server.query("CHECKPOINT", timeout=600)

    def _await_claim(self) -> View | None:
        for view in self._views(_REACTION):
            if self._stages(view).get(self._server.node) is Stage.RESTARTING:
                return view
        return None

    def _restart_standby(self, view: View) -> None:
        server, node = self._server, self._server.node
        score = self._pacemaker.attribute(view, node, SCORE) or NEVER
        scores.rate_self(self._pacemaker, Fitness.DOWN)
        with self._server.markers.restarting():
            server.markers.job(Task.JOIN).stop()
            server.stop(_SHUTDOWN)
            startup.start(server, reads_archive=False)
        for now in self._views(_RETURN):
            record = now.record
            if record is None or view.record is None or record.primary != view.record.primary:
                return
            if node in record.voters.names and node in self._streaming(now, record):
                if score != NEVER:  # the primary may not have noticed so short an absence
                    self._pacemaker.set_score(node, scores.decide(Fitness.CANDIDATE, score), now)
                return

    def _restart_primary(self) -> None:
        server = self._server
        with self._server.markers.restarting():
            demotion.shut_down(server, _SHUTDOWN)
            server.stop(_REACTION)
            startup.start(server, reads_archive=False, as_primary=True)
        # Until the standbys have noticed the lower limits, the cluster would look finished.
        for view in self._views(_REACTION):
            if Stage.READY not in self._stages(view).values():
                return

    def _switch_over(self, view: View, names: str) -> float:
        """Give up the promotion score. The demotion ends this job, and restarts the server."""
        why = "no restarted standby could take over"
        if self._stages(view).get(self._pacemaker.predict_successor()) in {
            Stage.CURRENT,
            Stage.READY,
        }:
            with self._server.markers.restarting():
                self._server.markers.job(Task.UPDATE_VOTERS).stop()  # it would restore the score
                scores.rate_self(self._pacemaker, Fitness.YIELDING)
                self._server.runtime.sleep(_REACTION)
                scores.rate_self(self._pacemaker, Fitness.LEADING)
            why = "Pacemaker has not demoted it"
            return self._publish(
                Stage.HELD, messages.SETTINGS_PENDING, f"{names}: {why}", _AFTER_FAILURE
            )
        return self._publish(Stage.HELD, messages.SETTINGS_PENDING, f"{names}: {why}", _SETTLED)

    # --- the members' stages ---

    def _views(self, seconds: float) -> Iterator[View]:
        for _ in self._server.runtime.attempts(self._server.runtime.monotonic() + seconds, 0.5):
            yield self._pacemaker.read()

    def _stages(self, view: View) -> dict[str, Stage]:
        found = {}
        for name in view.online:
            text = self._pacemaker.attribute(view, name, SETTINGS_STAGE)
            fingerprint, _, stage = (text or "").partition(" ")
            # A restart for earlier settings takes a standby away all the same.
            is_relevant = fingerprint == self._fingerprint or stage == Stage.RESTARTING
            is_known = is_relevant and stage in set(Stage)
            found[name] = Stage(stage) if is_known else Stage.UNHEARD if text else Stage.SILENT
        return found

    def _publish(
        self, stage: Stage, message: Message | None, detail: object, pause: float = _SOON
    ) -> float:
        self._pacemaker.note(None, TOPIC, report("current", message, detail) if message else None)
        self._pacemaker.publish(SETTINGS_STAGE, f"{self._fingerprint} {stage}")
        return pause


def _lowers_limits(started: Settings, effective: Settings, pending: list[str]) -> bool:
    values = (
        (started.get(name, ""), effective.get(name, ""))
        for name in pending
        if name in configuration.LIMITS
    )
    return any(old.isdecimal() and new.isdecimal() and int(new) < int(old) for old, new in values)
