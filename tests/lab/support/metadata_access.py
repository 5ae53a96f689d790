"""Who gets the role's credentials on a node, and an application that needs them all the time."""

import shlex

_METADATA = "http://169.254.169.254/latest"
_CURL = "curl -sf -m 20"
_REFUSED = 7  # curl could not connect; a busy machine gives a timeout instead
ASK = f"""token=$({_CURL} -X PUT -H 'X-aws-ec2-metadata-token-ttl-seconds: 60' {_METADATA}/api/token) &&
{_CURL} -o /dev/null -H "X-aws-ec2-metadata-token: $token" {_METADATA}/meta-data/iam/security-credentials/
"""  # noqa: E501
APPLICATION_USER = "www-data"
_LOG = "/var/lib/uses-role/results"
_APPLICATION = {
    "/usr/local/bin/ask-role": f"#!/bin/sh\n{ASK}",
    "/usr/local/bin/uses-role": f"#!/bin/sh\nwhile sleep 1; do ask-role; echo $? >>{_LOG}; done\n",
    "/etc/systemd/system/uses-role.service": f"""[Unit]
Wants=network-online.target
After=network-online.target
[Service]
User={APPLICATION_USER}
StateDirectory=uses-role
ExecStartPre=+/bin/sh -c 'until ask-role; do sleep 1; done'
ExecStart=/usr/local/bin/uses-role
[Install]
WantedBy=multi-user.target
""",
}


def has_role(cluster, node, user):
    """Return whether a user gets an answer; any failure but a refusal fails the test."""
    command = f"setpriv --reuid={user} --regid=nogroup --clear-groups sh -c {shlex.quote(ASK)}"
    code = int(cluster.run(node, f"{command} && echo 0 || echo $?"))
    assert code in {0, _REFUSED}
    return code == 0


def start_application(cluster):
    """Run it on every node, also after a boot."""
    cluster.write(_APPLICATION)
    cluster.everywhere("systemctl enable --now uses-role")
    cluster.lab.sync()


def assert_application_was_never_refused(cluster):
    """Wait for one more answer on each node, and look at all results so far."""

    def read_results():
        return [each.split() for each in cluster.everywhere(f"tr -d '\\0' <{_LOG}")]

    def has_new_answers():
        return all("0" in new[len(old) :] for old, new in zip(before, read_results(), strict=True))

    before = read_results()
    cluster.until(has_new_answers, "the application gets its credentials", 60)
    assert [each.count(str(_REFUSED)) for each in read_results()] == [0] * len(cluster.nodes)
