"""Faults of a simulated network."""

from dataclasses import dataclass, field


@dataclass
class Faults:
    """What goes wrong in the network; probabilities and sets that tests change as they go."""

    lose: float = 0.0
    repeat: float = 0.0
    latency: tuple[float, float] = (0.001, 0.02)
    cut: set[tuple[str, str]] = field(default_factory=set)  # (from, to)
