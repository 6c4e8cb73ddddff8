"""Decides whether a finished plan of the journal has carried out a remedy."""

from __future__ import annotations

import json
import math
import re
from collections.abc import Iterable, Iterator
from contextlib import suppress
from datetime import datetime
from typing import Final, NamedTuple

from logctl.admin.changes.operation import Plan, Risk
from logctl.admin.changes.registry import find
from logctl.admin.health.causes.model import Remedy, undone_plan
from logctl.admin.journal.history import JournalledPlan
from logctl.admin.plugins import plugins
from logctl.admin.quotas.quotas import Subject, parts_of

_TARGET_ARGUMENTS: Final = (
    "groups",
    "group",
    "nodes",
    "drain",
    *(name for plugin in plugins() if plugin.check for name in plugin.check.target_arguments),
    "transactional_id",
    "topic",
    "topics",
)
_SCOPE_ARGUMENTS: Final = ("topic", "partitions", "replication_factor", "work_id")
_KNOWN_BY_NAME: Final = (
    "reassign throttle set", "reassign throttle clear", "compact restore", "group reset", "group delete-offsets",
)  # fmt: skip
"""Commands with other aims plan the same actions as these commands."""


class MadeChange(NamedTuple):
    """A finished plan of the journal."""

    at_ms: int
    title: str
    commands: frozenset[str]
    """The changes that can have planned its steps, such as 'node start'."""
    resources: tuple[str, ...]
    settings: frozenset[str] = frozenset()
    """The configs and quota limits that got a value."""
    options: frozenset[str] = frozenset()
    """Of its command line, which only the dashboard journals."""
    removed: frozenset[str] = frozenset()
    raised: frozenset[str] = frozenset()
    lowered: frozenset[str] = frozenset()
    words: frozenset[str] = frozenset()
    """The names and values in the arguments of its steps."""
    undoes: str = ""


def ended_ms(record: JournalledPlan) -> int:
    return int(datetime.fromisoformat(record.changed_at).timestamp() * 1000) + 999  # the journal may lack milliseconds


def made_change(record: JournalledPlan, commands: Iterable[str]) -> MadeChange:
    """Describe a plan for the remedies with these commands. Raises UsageError for a plan that cannot be read."""
    if record.undoes:
        return MadeChange(ended_ms(record), record.description, frozenset(), (), undoes=record.undoes)
    plan = record.plan()
    actions, changed = {step.action for step in plan.steps}, list(_changed_settings(plan))
    resources = {change.resource for change in plan.changes}.union(*(step.about for step in plan.steps))
    return MadeChange(
        ended_ms(record),
        record.description,
        frozenset(
            command
            for command in commands
            if actions.intersection(find(*command.split(" ", 1)).actions.split())
            and (command not in _KNOWN_BY_NAME or record.command.startswith(f"logctl {command}"))
        ),
        tuple(sorted(resource.name for resource in resources)),
        settings=frozenset(name for name, is_set, _ in changed if is_set),
        options=frozenset(_options_of(record.command)),
        removed=frozenset(name for name, is_set, _ in changed if not is_set),
        raised=frozenset(name for name, _, rise in changed if rise > 0),
        lowered=frozenset(name for name, _, rise in changed if rise < 0),
        words=frozenset(re.findall(r"[\w.-]+", json.dumps([step.arguments for step in plan.steps]))),
    )


def _changed_settings(plan: Plan) -> Iterator[tuple[str, bool, float]]:
    """Yield each changed setting, whether it now has a value, and its rise, which is 0 if unknown. A plan lacks the
    inherited values, but only a lower limit deletes records."""
    for _, before, after in plan.changes:
        for part in ("configs", "limits"):
            for name, value in (after or {}).get(part, {}).items():
                if value != (former := (before or {}).get(part, {}).get(name)):
                    rise = -1.0 if plan.risk is Risk.DESTRUCTIVE else 0.0
                    with suppress(TypeError, ValueError):
                        rise = _limit(value) - _limit(former)
                    yield name, value is not None, rise


def _limit(value: str | float) -> float:
    return math.inf if float(value) < 0 else float(value)


def carries_out(change: MadeChange, remedy: Remedy, cause_kind: str) -> bool:
    """Return whether the change does what the remedy does, to the same resources. The figures may differ."""
    if plan_id := undone_plan(remedy):
        return change.undoes == plan_id
    if remedy["change"] not in change.commands:
        return False
    if not (_has_settings(change, remedy, cause_kind) and _has_scope(change, remedy)):
        return False
    if remedy["change"] == "reassign execute":  # every goal is planned as the same moves
        return _options_of(remedy["command"])[0] in change.options
    if remedy["change"] == "record copy":
        return change.words >= {remedy["arguments"]["source"], *re.findall(r"\d+", remedy["arguments"]["offsets"])}
    if remedy["change"] == "partition elect":
        return ("unclean" in remedy["arguments"]) == ("unclean" in map(str.lower, change.words))
    if remedy["change"] in ("quota set", "quota unset"):
        return str(_quota_subject(remedy)) in change.resources
    return all(_has_resource(change, name) for name in targets_of(remedy))


def _has_settings(change: MadeChange, remedy: Remedy, cause_kind: str) -> bool:
    """Return whether the remedy's first setting was changed, and not in the opposite direction."""
    if remedy["change"] == "reassign throttle set":
        return not change.lowered
    first = [*remedy["arguments"].get("settings", ()), *remedy["arguments"].get("limits", ())][:1]
    if remedy["change"] in ("config unset", "quota unset"):
        return change.removed.issuperset(first)
    opposite = {"disk-filling": change.raised, "group-losing-records": change.lowered}.get(cause_kind, frozenset())
    return (change.settings - opposite).issuperset(first)


def _has_scope(change: MadeChange, remedy: Remedy) -> bool:
    """Return whether the change concerns a topic, or the work, to which the remedy is restricted."""
    names = [name.partition(":")[0] for key in _SCOPE_ARGUMENTS for name in _names(remedy["arguments"].get(key) or ())]
    return not names or any(name in change.words or _has_resource(change, name) for name in names)


def _has_resource(change: MadeChange, name: str) -> bool:
    return any(re.search(rf"(?<![\w.-]){re.escape(name)}(?![\w.-])", resource) for resource in change.resources)


def _quota_subject(remedy: Remedy) -> Subject:
    given = remedy["arguments"]
    defaults = "user_defaults" in given, "client_defaults" in given, False
    return Subject(tuple(parts_of(given.get("user"), given.get("client"), None, *defaults)))


def targets_of(remedy: Remedy) -> list[str]:
    """Return the names of the resources that a remedy changes."""
    return _names(next(filter(None, map(remedy["arguments"].get, _TARGET_ARGUMENTS)), ()))


def _names(argument: Iterable[object]) -> list[str]:
    return [argument] if isinstance(argument, str) else [str(name) for name in argument]


def _options_of(command: str) -> list[str]:
    """Return the long options of a command line, without their values."""
    return re.findall(r"(?<!\S)--[\w-]+", command)
