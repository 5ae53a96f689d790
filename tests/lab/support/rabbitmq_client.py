"""Publishes numbered messages to RabbitMQ, or takes them. Runs in the bastion, with its Python.

Arguments: the host, the queue, and how many messages to publish; without that, it takes all.
Prints the number of each message that the broker has confirmed or delivered.
"""

import sys
import time

import pika

PERSISTENT = pika.BasicProperties(delivery_mode=2)
PACE = 0.02  # seconds between messages


def main(host, queue, count=None):
    parameters = pika.ConnectionParameters(
        host, connection_attempts=30, retry_delay=1, heartbeat=10
    )
    with pika.BlockingConnection(parameters) as connection:
        channel = connection.channel()
        channel.queue_declare(queue, durable=True)
        channel.confirm_delivery()
        for number in range(int(count or 0)):
            channel.basic_publish("", queue, str(number), PERSISTENT, mandatory=True)
            print(number, flush=True)
            time.sleep(PACE)
        while count is None and (body := channel.basic_get(queue, auto_ack=True)[2]):
            print(body.decode())


if __name__ == "__main__":
    main(*sys.argv[1:])
