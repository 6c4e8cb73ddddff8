"""Predicts the state after a plan, from the plan's JSON and Kafka's own rules."""

from dataclasses import dataclass
from unittest.mock import ANY

from support.change_laws.reader import Fact

_FACT_KINDS = {"log": "partition", "replicas": "partition", "compaction": "topic"}
"""The kinds of resource whose facts the reader lists under another kind."""
_NOT_FACTS = ("id", "replication_factor", "assignment", "brokers", "type", "state")
"""Fields of plans that the reader has in another form, or that follow from a group's members."""


@dataclass
class AnyBrokers:
    """Equals any list of so many brokers, for replicas that the controller places."""

    count: int

    def __eq__(self, brokers):
        return len(brokers or ()) == self.count


def resource_of(change):
    return _FACT_KINDS.get(change["kind"], change["kind"]), change["name"]


def stated_facts(change, side):
    """Return the facts that a change states as 'before' or 'after'. None stands for a fact that is not set."""
    facts = {}
    for field, value in (change[side] or {}).items():
        if field not in _NOT_FACTS:
            values = {f"{field}.{key}": value[key] for key in value} if isinstance(value, dict) else {field: value}
            facts |= {Fact(*resource_of(change), name): value for name, value in values.items()}
    return facts


def predict(before, plan):
    """Return the state that the plan promises."""
    state = dict(before)
    for step in plan["steps"]:
        if step["action"] == "replicas.move":  # only the steps have the order of replicas
            _move(state, step["arguments"])
    for entry in plan.get("consequences", ()):
        if entry["kind"] == "groups-started":
            _start_groups(state, **entry["fields"])
    for change in plan["changes"]:
        kind, name, after = change["kind"], change["name"], change["after"]
        if after is None:
            state = {fact: value for fact, value in state.items() if not _is_deleted_with(fact, kind, name)}
        elif kind == "topic" and "partitions" in after:
            _add_partitions(state, name, after)
        elif kind == "replicas":
            assert sorted(state[Fact("partition", name, "replicas")]) == after["brokers"], f"no step makes {change}"
        state |= stated_facts(change, "after")
    return {fact: value for fact, value in state.items() if value is not None}


def _move(state, arguments):
    for topic, number, brokers in arguments["partitions"]:
        leader = Fact("partition", f"{topic}:{number}", "leader")
        if leader not in state:
            continue  # a deleted topic is skipped
        state[leader._replace(field="replicas")] = brokers
        if arguments.get("elects"):
            state[leader] = brokers[0]
        elif state[leader] not in brokers:
            state[leader] = ANY


def _start_groups(state, topic, partitions, groups):
    state |= {Fact("group", group, f"offsets.{topic}-{number}"): 0 for group in groups for number in partitions}


def _add_partitions(state, topic, after):
    state.setdefault(Fact("topic", topic, "id"), ANY)
    factor = after.get("replication_factor") or len(state[Fact("partition", f"{topic}:0", "replicas")])
    for number in range(state.get(Fact("topic", topic, "partitions"), 0), after["partitions"]):
        replicas = after.get("assignment", {}).get(str(number), AnyBrokers(factor))
        for field, value in {"replicas": replicas, "leader": ANY, "start": 0, "end": 0}.items():
            state[Fact("partition", f"{topic}:{number}", field)] = value


def _is_deleted_with(fact, kind, name):
    """A topic takes its partitions and their committed offsets along. A group's settings outlive the group."""
    if kind == "topic" and fact.kind == "partition":
        return fact.name.rpartition(":")[0] == name
    if kind == "topic" and fact.kind == "group":
        return fact.field.rpartition("-")[0] == f"offsets.{name}"
    return (fact.kind, fact.name) == (kind, name) and (kind != "group" or fact.field.startswith("offsets."))
