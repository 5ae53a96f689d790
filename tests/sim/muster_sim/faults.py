"""Faults of a simulated network."""

from dataclasses import dataclass, field


@dataclass
class Faults:
    """Network faults: probabilities and sets that tests change as they run."""

    lose: float = 0.0
    repeat: float = 0.0
    latency: tuple[float, float] = (0.001, 0.02)
    cut: set[tuple[str, str]] = field(default_factory=set)  # (from, to)
