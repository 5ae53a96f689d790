"""Answers `muster logs` on another member with this node's part of a resource's log."""

from muster_common.errors import HelperError
from muster_common.model import log_exchange
from muster_common.model.log_exchange import LogRequest, LogResponse
from muster_supervisor.duty import Duty
from muster_supervisor.host import Host
from muster_supervisor.observation import Observation

_IDLE = 60.0  # seconds; a message ends the wait
_RECONNECT = 5.0  # seconds
_ATTEMPTS, _RESEND = 25, 0.2  # Corosync refuses messages during a change of membership


class LogRequests(Duty):
    """It only reads, so no activity holds it. Requests are served one at a time."""

    name = "logs"
    starts_at_once = True

    def __init__(self, host: Host) -> None:
        super().__init__(host)
        self._channel = host.channel(log_exchange.GROUP)

    def work(self, seen: Observation) -> float:  # noqa: ARG002 - a log needs no observation
        """Wait for requests, and answer those for this node."""
        for _, message in self._channel.receive(_IDLE):
            request = log_exchange.decode(message or b"")
            if isinstance(request, LogRequest) and request.node_id == self._channel.own_id:
                self._send(log_exchange.encode(self._read(request)))
        return 0.0 if self._channel.own_id else _RECONNECT

    def _read(self, request: LogRequest) -> LogResponse:
        command = ["muster", "logs", "--local", f"--lines={request.lines}"]
        if request.since:
            command.append(f"--since=@{request.since}")
        try:
            ran = self.host.run([*command, "--", request.resource], timeout=log_exchange.PATIENCE)
        except HelperError as error:  # its cause quotes the log, so it must not reach the journal
            return LogResponse(request.tag, 1, "", f"muster: {error}\n")
        return LogResponse(request.tag, ran.code, ran.out, ran.err)

    def _send(self, message: bytes) -> None:
        for _ in range(_ATTEMPTS):
            if self._channel.send(message):
                return
            self.host.sleep(_RESEND)
        self.host.log(f"{self.name}: Corosync does not accept the response")
