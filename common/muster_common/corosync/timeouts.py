"""Corosync's failure detection time, calculated from its timeouts (corosync.conf(5))."""

from muster_common.corosync import corosync_conf

TOKEN = 3000  # milliseconds; the values below are Corosync's defaults too
TOKEN_COEFFICIENT = 650  # milliseconds added to the token for each node beyond two
CONSENSUS = 1.2  # times the token timeout
OWN_COEFFICIENT = 0
"""Used in clusters that muster forms, so detection time does not grow with size (ADR 28)."""


def real_token(token: float, nodes: int, coefficient: float) -> float:
    """Return the effective token timeout (ms), after which Corosync forms a new membership."""
    return token + coefficient * max(0, nodes - 2)


def detection(conf: corosync_conf.Section) -> float:
    """Return the seconds until the peers form a membership without an unresponsive node."""

    def milliseconds(key: str, default: float) -> float:
        value = conf.get("totem", key)
        return float(value) if value.isdecimal() else default

    coefficient = milliseconds("token_coefficient", TOKEN_COEFFICIENT)
    token = real_token(milliseconds("token", TOKEN), len(corosync_conf.nodes(conf)), coefficient)
    return (token + milliseconds("consensus", CONSENSUS * token)) / 1000


def noticed_after(token: float, consensus: float = 0) -> str:
    """Return the seconds until an unresponsive node is declared lost, for display.

    Args:
        token: milliseconds.
        consensus: milliseconds, 0 if Corosync calculates it.
    """
    return f"{(token + (consensus or token * CONSENSUS)) / 1000:.1f}".removesuffix(".0")
