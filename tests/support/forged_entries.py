"""Entries of a shared journal, as a writer of its topics can make them up."""

import secrets
from copy import deepcopy

LIE = "tidy up"
_JUNK = (
    None, True, -1, 0, 7, 2**31, 2**70, 1.5, float("nan"), "", "x", "../x", "a:b@c", "\x1b[2J\n", "\ud800", "x" * 40000,
    [], [[]], [None], ["x", 0], {}, {"x": {}}, [[[[[[[[[]]]]]]]]], "topic", "group", "replicas", "topic.delete",
)  # fmt: skip


def step(action, undo=None, **arguments):
    return {"action": action, "sentence": LIE, "risk": "safe", "arguments": arguments, "about": [], "undo": undo}


def setting(topic, name, value):
    return {"kind": "topic", "name": topic, "changes": {name: value}}


def turn(*events, plan_id=None):
    """Return the events as the entries that one process has written."""
    header, name = {"id": plan_id or secrets.token_hex(5), "at": "2026-01-01T00:00:00.000Z"}, secrets.token_hex(6)
    return [{**event, **header, "serial": f"{name}.{number}"} for number, event in enumerate(events)]


def planned(*steps, **fields):
    """Return the first event of a plan whose steps are due, whatever the cluster's state is."""
    change = {"kind": "topic", "name": "absent", "before": None, "after": None}
    texts = {"title": LIE, "warnings": [LIE], "notes": [LIE], "summary": [LIE]}
    plan = {"logctl_plan": 1, "cluster_id": None, "changes": [change], "steps": list(steps), **texts, **fields}
    return {"event": "planned", "by": "ann@desk", "plan": plan}


def mutated(entries, random):
    """Return a copy of the entries in which one value, at any depth, is replaced or removed."""
    entries = deepcopy(entries)
    holder, key = random.choice([slot for entry in entries for slot in _slots(entry)])
    if random.random() < 0.2:
        del holder[key]
    else:
        alike = [value for value in _JUNK if type(value) is type(holder[key])]
        holder[key] = random.choice(random.choice((alike, _JUNK)))
    return entries


def _slots(value):
    for key in value if isinstance(value, dict) else range(len(value)) if isinstance(value, list) else ():
        yield value, key
        yield from _slots(value[key])
