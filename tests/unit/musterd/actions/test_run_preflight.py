"""A preflight that is cancelled, as at shutdown, leaves no probe behind."""

import asyncio
import gc
import warnings
from itertools import count
from types import SimpleNamespace

from muster_common.model.cloud import Contact
from musterd.actions.run_preflight import Examiner
from musterd.interfaces.peer_protocol import Probed
from samples import ADDRESSES, IDS, NOW, founder


class Peer:
    async def connect(self, _address, _port):
        return Contact.OPEN

    async def exchange(self, *_arguments):
        return True

    async def probe(self, *_arguments):
        return Probed({}, True, NOW, NOW)


async def test_cancellation_at_any_step_leaves_no_unawaited_coroutine():
    ports = SimpleNamespace(
        network=Peer(),
        peers=Peer(),
        clock=SimpleNamespace(wall=lambda: NOW),
        random=SimpleNamespace(hexadecimal=lambda length: "0" * length),
    )
    examiner = Examiner(ports, None, None)
    with warnings.catch_warnings(record=True) as caught:
        warnings.simplefilter("always")
        for steps in count():
            probing = asyncio.create_task(examiner._connectivity(founder(), IDS[1], ADDRESSES[1]))
            for _ in range(steps):
                await asyncio.sleep(0)
            if not probing.cancel():
                break
            await asyncio.wait({probing})
        gc.collect()
    assert probing.result().udp_there
    assert [str(each.message) for each in caught] == []
