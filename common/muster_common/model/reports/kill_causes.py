"""The causes of a kill, apart from `unit_reports`: every stop loads them, during an outage."""

from enum import StrEnum


class Kill(StrEnum):
    """Why a unit got SIGKILL."""

    UNRESPONSIVE = "unresponsive"
    OPERATION_TIMEOUT = "operation-timeout"
    UNIT_TIMEOUT = "unit-timeout"
    OWN_STOP = "own-stop"
