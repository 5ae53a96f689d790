"""One repair pass: update the memory, decide, act. Shared by the helper and the simulation."""

from collections.abc import Callable
from dataclasses import replace

from muster_common.model.repair import RepairResult
from muster_helper.repair import memory as memories
from muster_helper.repair import rules
from muster_helper.repair.facts import Facts
from muster_helper.repair.memory import Memory
from muster_helper.repair.rules import Action, Decision


def evaluate(
    facts: Facts,
    before: Memory,
    store: Callable[[Memory], bool],
    perform: Callable[[Decision], bool],
) -> RepairResult:
    """Apply the rules once.

    Args:
        facts: as root has just read them.
        before: the stored memory.
        store: writes the memory; returns False if the write fails.
        perform: carries out a decision; returns False if EC2 declines a start.
    """
    memory = memories.updated(before, facts)
    if memory != before and not store(memory):
        memory = replace(memory, since={})  # an interruption of a timer could go unrecorded
    decision = rules.decide(facts, memory)
    if (prepared := rules.before_acting(memory, facts, decision)) != memory:
        store(prepared)
    acts = decision.action is not Action.NOTHING
    done = acts and perform(decision)
    if done and (after := rules.after_acting(prepared, facts, decision)) != prepared:
        store(after)
    names = {member.name for member in decision.targets}
    retiring = {*facts.retiring, *(names if decision.action is Action.RETIRE else ())}
    retiring -= names if decision.action is Action.REINSTATE else set()
    replaced = tuple(member.instance_id for member in facts.members if member.name in retiring)
    return RepairResult(
        repair=decision.repair if done else None,
        node=min(names) if len(names) == 1 else "",
        waiting=decision.waiting,
        spared=(*memory.resting, *replaced),
        is_pending=acts or bool(memory.since) or not memories.is_settled(facts),
        retiring=replaced,
    )
