"""Debian's RabbitMQ from `muster init`. As packaged, it names its database after the host."""

from dataclasses import replace

import rabbitmq
from clusters import MODPROBE, Kind
from initial_specs import initial_spec


def _launch(lab):
    options = ("queue", f"--port={rabbitmq.PORT}", f"--data={rabbitmq.DIRECTORY}")
    lab.launch(QUEUE.size, **replace(QUEUE, spec=initial_spec(rabbitmq.UNIT, *options)).options)


_FILES = rabbitmq.FILES | MODPROBE
QUEUE = Kind("queue", packages=rabbitmq.PACKAGES, files=_FILES, address=None, launch=_launch)
