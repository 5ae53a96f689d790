"""Debian's RabbitMQ: what opens it to a client, and a client with publisher confirms."""

import subprocess
from pathlib import Path

from muster_lab.client import Lab

PACKAGES = ("rabbitmq-server", "xfsprogs")
UNIT, DIRECTORY, PORT = "rabbitmq-server", "/var/lib/rabbitmq", 5672
FILES = {"/etc/rabbitmq/rabbitmq.conf": "loopback_users = none\n"}  # admits `guest`

_CLIENT = Path(__file__).with_name("rabbitmq_client.py")


def publish(lab: Lab, host: str, queue: str, count: int) -> list[int]:
    """Publish persistent messages, at most fifty a second; return the confirmed ones."""
    return _run_client(lab, host, queue, str(count))


def consume(lab: Lab, host: str, queue: str) -> list[int]:
    """Empty a durable queue; return its messages."""
    return _run_client(lab, host, queue)


def _run_client(lab: Lab, *arguments: str) -> list[int]:
    image = lab.prepare(package=None, extra=["python3-pika"])
    program = ("python3", "-c", _CLIENT.read_text(encoding="utf-8"), *arguments)
    printed = subprocess.check_output(lab.place_command("bastion", program, image), timeout=600)
    return list(map(int, printed.split()))
