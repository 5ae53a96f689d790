"""AWS's APIs fail, also while the watchdog fallback must fence the holder."""

import itertools
from dataclasses import replace
from functools import partial

from muster_bench import fallback
from muster_chaos.actions.action import (
    HOLDER,
    LONG,
    Action,
)
from muster_chaos.actions.machines import power_on
from muster_chaos.target import Target
from muster_chaos.witnesses import existing


def _aws(action: str, **how: object) -> Action:
    begin, end = (lambda t: t.lab.fault(action, **how)), (lambda t: t.lab.clear_faults())
    return Action("aws", begin, end, lasts=(20, 75), claims="aws")


def _aws_down(t: Target) -> None:
    """Fail the APIs, and the metadata service of each node that has its spec.

    At a first boot cloud-init would give up, and not install what a user's image already has.
    """
    how = {"status": 503, "code": "Unavailable"}
    t.lab.fault("*", service="[!i]*", **how)  # all but IMDS, and IAM, which no node calls
    for caller in {call.caller for call in t.lab.calls(action="GetSecretValue")}:
        t.lab.fault("*", service="imds", caller=caller, **how)


def _silence_aws(t: Target) -> None:
    """Drop the packets to the same services."""
    nodes = [node.instance_id for node in existing(t.lab)]
    t.lab.partition(*nodes, cut="api")
    t.lab.partition(*t.witnesses.initialized.intersection(nodes), cut="imds")


def _unstoppable(case: str, ec2: str, t: Target) -> None:
    nodes, holder = existing(t.lab), t.now
    try:
        takeover = fallback.fail(t.lab, nodes, holder, case, ec2, heal_after=t.seconds)
    except fallback.NoSuccessorError as error:
        t.witnesses.note("bad-fallback", t.id, str(error))
        return
    t.witnesses.note("takeover", t.id, str(takeover))
    t.after_recovery = lambda: fallback.faults(t.lab, nodes, holder, takeover)


def _mend_ec2(t: Target) -> None:
    t.lab.heal()
    t.lab.clear_faults()
    t.lab.land_stops(t.id)
    power_on(t)


def _feed_and_cut(t: Target) -> None:
    fallback.force_feeding(t.lab, t.node)
    _unstoppable("cut", "refusing", t)


ACTIONS = {
    "aws-down": replace(_aws("*"), begin=_aws_down),
    "aws-silent": Action(
        "aws", _silence_aws, lambda t: t.lab.heal(), lasts=(60, 120), claims="aws network"
    ),
    "s3-silent": replace(_aws("*", service="s3", hang=True), needs="archive"),
    "aws-throttled": _aws("*", status=503, code="RequestLimitExceeded", probability=0.5),
    "aws-silent-stop": _aws("StopInstances", hang=True),
    "aws-stale": _aws("Describe*", lag=10.0),
    **{
        f"{case}-{ec2}-ec2": Action(
            "fallback",
            partial(_unstoppable, case, ec2),
            _mend_ec2,
            HOLDER,
            (10, 70),
            "all",
            "fallback",
        )
        for case, ec2 in itertools.product(fallback.CASES, fallback.EC2)
    },
    # Only on request: it breaks the fallback, to show that the witnesses notice.
    "force-feeding": Action("sabotage", _feed_and_cut, _mend_ec2, HOLDER, LONG, "all", "fallback"),
}
