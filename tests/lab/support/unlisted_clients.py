"""Runs on a node: stores one item in each service of `kinds.unlisted`, or fails."""

import base64
import socket
import ssl
import subprocess
import uuid

ITEM = uuid.uuid4().hex


def connect(port):
    return socket.create_connection(("127.0.0.1", port), timeout=30)


def exchange(connection, request, expected):
    """Send a request, and read until the answer has the expected text."""
    connection.sendall(request.encode())
    answer = ""
    while expected not in answer:
        received = connection.recv(65536)
        assert received, answer
        answer += received.decode()


def put_job():
    with connect(11300) as beanstalkd:
        exchange(beanstalkd, f"put 0 0 60 {len(ITEM)}\r\n{ITEM}\r\n", "INSERTED")


def retain_message():
    message = ("--topic", f"orders/{ITEM}", "--message", ITEM)
    subprocess.run(["mosquitto_pub", "--retain", "--qos", "1", *message], check=True)


def append_to_stream():
    def publish(subject, body):
        return f"PUB {subject} answers {len(body)}\r\n{body}\r\n"

    with connect(4222) as nats:
        exchange(nats, "CONNECT {}\r\nSUB answers 1\r\n", "+OK")
        exchange(nats, publish("$JS.API.STREAM.CREATE.orders", '{"name":"orders"}'), '"created"')
        exchange(nats, publish("orders", ITEM), '"seq"')


def add_contact():
    stream = (
        "<stream:stream to='localhost' version='1.0' xmlns='jabber:client'"
        " xmlns:stream='http://etherx.jabber.org/streams'>"
    )
    space, login = "urn:ietf:params:xml:ns:xmpp", base64.b64encode(b"\0anna\0lab").decode()
    context = ssl.create_default_context(cafile="/etc/prosody/certs/localhost.crt")
    with connect(5222) as plain:
        exchange(plain, stream, "</stream:features>")
        exchange(plain, f"<starttls xmlns='{space}-tls'/>", "<proceed")
        with context.wrap_socket(plain, server_hostname="localhost") as prosody:
            exchange(prosody, stream, "</stream:features>")
            auth = f"<auth xmlns='{space}-sasl' mechanism='PLAIN'>{login}</auth>"
            exchange(prosody, auth, "<success")
            exchange(prosody, stream, "</stream:features>")
            exchange(prosody, f"<iq type='set' id='1'><bind xmlns='{space}-bind'/></iq>", "</iq>")
            query = f"<query xmlns='jabber:iq:roster'><item jid='{ITEM}@localhost'/></query>"
            exchange(prosody, f"<iq type='set' id='2'>{query}</iq>", "type='result'")


def put_event():
    event = f"UID:{ITEM}\nDTSTART:20300101T090000Z\nDTSTAMP:20300101T090000Z"
    calendar = f"BEGIN:VCALENDAR\nVERSION:2.0\nBEGIN:VEVENT\n{event}\nEND:VEVENT\nEND:VCALENDAR\n"
    curl, url = ("curl", "--silent", "--user", "anna:lab"), "http://127.0.0.1:5232/anna/calendar/"
    subprocess.run([*curl, "--request", "MKCALENDAR", url], check=True)  # it may exist
    upload = ("--fail", "--request", "PUT", "--data-binary", calendar, f"{url}{ITEM}.ics")
    subprocess.run([*curl, *upload], check=True)


if __name__ == "__main__":
    put_job()
    retain_message()
    append_to_stream()
    add_contact()
    put_event()
