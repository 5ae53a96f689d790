"""Two members and a remote node, in this order in `nodes`, with the service of `kinds.web`."""

from clusters import Kind
from kinds import web


def remote_of(cluster):
    return cluster.nodes[2]


def members_of(cluster):
    return cluster.nodes[:2]


def _launch(lab):
    lab.launch(2, **REMOTE.options)
    lab.wait_boot()  # the instances that were launched first are the founders
    lab.launch(1, **REMOTE.options)


_SPEC = web.spec(size=2, more="[remote]\nmax = 2\nmembers = 2\n")
REMOTE = Kind("remote", _SPEC, size=2, launch=_launch)
