"""The host's clocks and random number generator."""

import asyncio
import secrets
import time

from typing_extensions import override

from musterd.interfaces.ports import Clock, Random


class SystemClock(Clock):
    """The host's clocks."""

    @override
    def monotonic(self) -> float:
        return time.monotonic()

    @override
    def wall(self) -> float:
        return time.time()

    @override
    async def sleep(self, seconds: float) -> None:
        await asyncio.sleep(seconds)


class SystemRandom(Random):
    """Cryptographically secure randomness; not reproducible."""

    @override
    def fraction(self) -> float:
        return secrets.randbits(53) / 2**53

    @override
    def hexadecimal(self, length: int) -> str:
        return secrets.token_hex((length + 1) // 2)[:length]
