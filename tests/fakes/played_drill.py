"""A cluster for a drill: its CIB, and Pacemaker and a client in virtual time."""

from contextlib import contextmanager
from dataclasses import replace
from xml.etree import ElementTree

from muster.drill import document, health, plan
from muster.drill.outages import Sample
from muster.drill.plan import Facts, Request
from muster.drill.sequence import Drill
from muster_common.messages.drill import DRILL_WAITING
from muster_common.model.cluster import ClusterState
from muster_common.model.placement import ClusterNode, ClusterResource, NodeCondition, ResourceState
from muster_common.pacemaker import kill_request
from muster_common.pacemaker.data_request import Answer, Reply, Verb
from muster_common.pacemaker.file_usage import FileUsage, FileUse

MONITOR = '<operations><op name="monitor" interval="2s" timeout="10s"/></operations>'


def primitive(name, agent, inside="", **options):
    kind = dict(zip(("class", "provider", "type"), agent.split(":"), strict=True))
    values = "".join(f'<nvpair name="{key}" value="{value}"/>' for key, value in options.items())
    return (
        f'<primitive id="{name}" {" ".join(f"{key}={value!r}" for key, value in kind.items())}>'
        f"<instance_attributes>{values}</instance_attributes>{inside}</primitive>"
    )


def group(name, *members):
    return f'<group id="{name}">{"".join(members)}</group>'


def unit(name="site", inside=MONITOR, **options):
    return primitive(name, "ocf:muster:service", inside, unit=name, **options)


VIP = primitive("vip", "ocf:muster:awsaddress", ip="10.0.0.100")
SITE = unit(health="http://localhost/ping")
WEB = group("web", VIP, SITE)
MOUNT = primitive("disk", "ocf:heartbeat:Filesystem", device="/dev/sdf", directory="/srv")
STORED = group("web", VIP, MOUNT, SITE)
DB = f'<clone id="db-clone">{primitive("db", "ocf:muster:postgresql", MONITOR)}</clone>'
WITH_DB = '<rsc_colocation id="with" rsc="net" with-rsc="db-clone" score="INFINITY"/>'


class Played:
    """Implements `sequence.Cluster`. Everything runs on node a; a clone is promoted there.

    Attributes:
        actions: what the drill has done, in order.
        takes: action -> the seconds of its outage.
        after: action -> a function to call once the drill has begun it.
        disks: node -> the name of the storage that it mounts.
        tokens: storage -> the drill's token.
        asked: the verb and the node of each request for it.
        answers: verb -> a reply to give instead, or None for no reply.
        old: the nodes whose supervisor ignores such requests.
        files: node -> the files that the service has open there.
        findings: node -> what a look there finds outside the store.
    """

    def __init__(self, resources=WEB, constraints="", nodes="abc", own="c"):
        cib = (
            f"<cib><configuration><resources>{resources}</resources>"
            f"<constraints>{constraints}</constraints></configuration></cib>"
        )
        self.cib = ElementTree.XML(cib)
        self.tops = {top.get("id"): top for top in self.cib.iterfind("configuration/resources/*")}
        self.nodes, self.own, self.time = nodes, own, 1_800_000_000.0
        self.places, self.down_until, self.back_at = dict.fromkeys(self.tops, "a"), 0.0, {}
        self.failed, self.changes, self.objected, self.interrupted = set(), {}, (), False
        self.actions, self.after, self.takes = [], {}, {"move": 1, "kill": 3, "crash": 10}
        self.reply, self.unreachable, self.held = kill_request.KILLED, False, set()
        self.disks, self.tokens = dict.fromkeys(nodes, "shared"), {}
        self.asked, self.answers, self.old = [], {}, ""
        self.files, self.findings = {node: ["/srv/data"] for node in nodes}, {}
        self.unconfirmed = ()
        self._samples = [Sample(self.time)]

    def plan(self, to=None, balancers=None, **options):
        addresses = [f"10.0.0.{ord(node)}" for node in self.nodes]
        facts = Facts("web", self.own, self.state(), self.cib, addresses, balancers or {}, 6.6)
        service = plan.choose_service(facts, request := Request(**options))
        return plan.make(
            facts, request, service, to or (service and plan.destinations(facts, service)[0])
        )

    def drill(self, **options):
        """Return the report of a whole drill."""
        made = self.plan(**options)
        record = Drill(made, self, self, 300.0).run()
        return document.of_record(made, record, 0.5, self._samples, self.time)

    def begins(self, *_):
        """Ignore the progress."""

    waits = ends = begins

    def now(self):
        return self.time

    def sleep(self, seconds):
        for _ in range(int(seconds * 2)):
            self.time += 0.5
            is_down = self.time < self.down_until or self.unreachable
            self._samples.append(Sample(self.time, "refused" if is_down else ""))

    def is_interrupted(self):
        return self.interrupted

    def samples(self):
        return self._samples

    def state(self):
        online = tuple(node for node in self.nodes if self.back_at.get(node, 0) <= self.time)
        conditions = {True: NodeCondition.ONLINE, False: NodeCondition.OFFLINE}
        state = ClusterState(
            dc="a",
            quorate=True,
            online=online,
            offline=tuple(set(self.nodes) - set(online)),
            resources=tuple(self._resources(online)),
            failures=tuple(f"{name} on {node}" for name, node in self.failed),
            nodes=tuple(ClusterNode(node, conditions[node in online]) for node in self.nodes),
            failed=frozenset(self.failed),
        )
        return replace(state, **self.changes)

    def _resources(self, online):
        for name, top in self.tops.items() if self.time >= self.down_until else ():
            for each in top.iter("primitive"):
                one = ClusterResource(each.get("id"), "", "", ResourceState.STARTED, "")
                if top.tag == "group":
                    yield replace(one, group=name, node=self.places[name], role="Started")
                for node in online if top.tag == "clone" else ():
                    role = "Promoted" if node == self.places[name] else "Unpromoted"
                    yield replace(one, clone=name, node=node, role=role)

    def snapshot(self, state):
        return health.snapshot(state, self.cib)

    def objections(self):
        return self.objected

    def _act(self, action, *arguments):
        self.actions.append((action, *arguments))
        self.down_until = self.time + self.takes[action]
        self.after.pop(action, lambda: None)()

    @contextmanager
    def moving(self, resource, node):
        followers = self.cib.iterfind(f".//rsc_colocation[@with-rsc='{resource}']")
        self.places |= dict.fromkeys((resource, *(each.get("rsc") for each in followers)), node)
        self.held.add("constraint")
        try:
            self._act("move", resource, node)
            yield
        finally:
            self.held.remove("constraint")

    @contextmanager
    def killing(self, resource, node):
        self.held.add("request")
        try:
            if self.reply == kill_request.KILLED:
                self.failed.add((resource, node))
                self._act("kill", resource, node)
            yield
        finally:
            self.held.remove("request")

    def kill_reply(self, _node):
        return self.reply

    @contextmanager
    def asking(self, request):
        self.asked.append((request.verb, request.node))
        nodes = set([request.node] if request.node else self.nodes) - set(self.old)
        replies = {node: self._reply(request, node) for node in nodes}
        self.after.pop(request.verb, lambda: None)()
        yield lambda: {node: reply for node, reply in replies.items() if reply}

    def _look(self, node, earlier):
        opened = self.files[node]
        uses = {path: FileUse.OPEN if path in opened else FileUse.IDLE for path in earlier}
        findings = self.findings.get(node, ())
        return FileUsage(
            self.time, (node,), dict.fromkeys(opened, 1.0), uses, findings, self.unconfirmed
        )

    def _reply(self, request, node):
        request, disk = type(request).parse(request.format(0), 0), self.disks[node]
        if request.verb in self.answers:
            return self.answers[request.verb]
        if request.verb is Verb.HELLO:
            return Reply(Answer.DONE, Verb.LOOK)
        if request.verb is Verb.LOOK:
            usage = self._look(node, request.paths)
            return Reply(Answer.DONE, usage.format())
        if request.verb is Verb.WRITE:
            self.tokens[disk] = request.token
        elif request.verb is Verb.REMOVE:
            self.tokens.pop(disk, None)
        elif request.verb is Verb.READ and self.tokens.get(disk) != request.token:
            return Reply(Answer.MISSING, "/srv")
        return Reply(Answer.DONE)

    def begin_crash(self, node):
        successor = max(set(self.nodes) - {node})
        self.places = {name: successor if at == node else at for name, at in self.places.items()}
        self.back_at[node] = self.time + 30
        self._act("crash", node)

    def crash_progress(self):
        return () if self.time >= max(self.back_at.values()) else (DRILL_WAITING(activity="away"),)

    def clear_failures(self, resource, node):
        self.actions.append(("clear", resource, node))
        self.failed.discard((resource, node))
