"""musterd's events for a night in which a formed cluster had one failure of each kind."""

from tests.unit.muster.conftest import NOW

from muster.history.incidents import Event, Fence, Incident, incidents

A, B, C = "ip-10-0-0-11", "ip-10-0-0-12", "ip-10-0-0-13"
VIP = "10.0.0.100"
PERSON = "stonith_admin"


def event(after: float, kind: str, **fields: str) -> Event:
    """Return an event so many seconds after `NOW`; `source` is its field `from`."""
    if "source" in fields:
        fields["from"] = fields.pop("source")
    return Event(NOW + after, kind, dict(fields))


def failover(begin: float = 0.0, by: str = "pacemaker-controld") -> list[Event]:
    return [
        event(begin, "lost", node=C, state="unclean"),
        event(begin + 9.8, "fenced", node=C, by=by),
        event(begin + 14.2, "failover", address=VIP, source=C, to=A, seconds="14.2"),
        event(begin + 14.9, "promoted", resource="db", source=C, to=B),
        event(begin + 75.0, "recovered", node=C),
    ]


def night() -> list[Incident]:
    """Return a night with one of each."""
    moved = {"address": VIP, "source": A, "to": B}
    events = [
        *failover(),
        event(3600, "work", work="standby", target=A, by="uid 0"),
        event(3601, "moved", **moved, seconds="1.1", cause="standby"),
        event(3700, "promoted", resource="db", source=B, to=A),
        event(4000, "lost", node=B, state="unsettled"),
        event(4060, "recovered", node=B),
        event(5000, "moved", address=VIP, source=B, to=A, seconds="2.0", cause="failure"),
        *failover(9000, PERSON)[:2],
    ]
    failed = Fence(C, "reboot", succeeded=False, at=NOW + 8000, reason="No data available")
    return incidents(events, [failed])
