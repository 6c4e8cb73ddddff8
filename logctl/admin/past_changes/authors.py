"""Finds the plan of the journal that made a change. Neither source of changes has authors.

A plan made a change if it ran at that time and wanted that value. Where the journal has no value, as for a restart or
a throttle, the change must have an exact time within the plan's run.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from contextlib import suppress
from datetime import datetime
from typing import TYPE_CHECKING, Any, Final, NamedTuple

from logctl.admin.past_changes.model import ALL_BROKERS, ClusterChange, limit_text
from logctl.security.secrets import HIDDEN

if TYPE_CHECKING:
    from logctl.admin.journal.history import JournalledPlan

_SKEW_MS: Final = 60_000
"""Between the clocks of the plan's machine and of the controller."""
_RUN_MARGIN_MS: Final = 1000
_OF_NODES: Final = ("restart", "process", "service", "engine")
_THROTTLES: Final = ("throttles", "")


class _Claim(NamedTuple):
    """A change that a plan wanted. Unless `has_value`, the claim covers all changes that fit."""

    resource: tuple[str, str]
    fits: Callable[[ClusterChange], bool]
    has_value: bool = True


def is_throttle(change: ClusterChange) -> bool:
    return ".replication.throttled." in change.field


def authors_of(changes: Sequence[ClusterChange], plans: Iterable[JournalledPlan]) -> list[JournalledPlan | None]:
    """Return the plan of each change, or None. Without changes, `plans` is not iterated."""
    authors: list[JournalledPlan | None] = [None] * len(changes)
    numbers: dict[tuple[str, str], list[int]] = {}
    for number, change in enumerate(changes):
        for resource in ((change.kind, change.name), *([_THROTTLES] if is_throttle(change) else ())):
            numbers.setdefault(resource, []).append(number)
    for plan in plans if changes else ():
        with suppress(LookupError, TypeError, ValueError, AttributeError):  # a colleague's entry may be malformed
            run_ms = [round(datetime.fromisoformat(at).timestamp() * 1000) for at in (plan.at, plan.changed_at)]
            for claim in _claims(plan):
                open_numbers = (number for number in numbers.get(claim.resource, ()) if authors[number] is None)
                away = {n: _distance_ms(changes[n], *run_ms) for n in open_numbers if claim.fits(changes[n])}
                if claim.has_value:
                    made = [number for number in sorted(away, key=away.__getitem__)[:1] if away[number] <= _SKEW_MS]
                else:
                    made = [n for n, ms in away.items() if ms <= _RUN_MARGIN_MS and changes[n].after_ms is None]
                for number in made:
                    authors[number] = plan
    return authors


def _distance_ms(change: ClusterChange, began_ms: int, ended_ms: int) -> int:
    return max(0, began_ms - change.at_ms, change.earliest_ms - ended_ms)


def _claims(plan: JournalledPlan) -> Iterator[_Claim]:
    if all(step.state == "failed" for step in plan.steps.values()):
        return
    for wanted in plan.document["changes"]:
        kind, name, before, after = wanted["kind"], wanted["name"], wanted.get("before"), wanted.get("after")
        topic, _, partition = name.partition(":")
        if kind == "throttles":
            yield _Claim(_THROTTLES, is_throttle, has_value=False)
        elif kind in _OF_NODES and (node := re.match(r"\d+", name)):
            yield _Claim(("broker", node[0]), lambda change: change.action != "changed", has_value=False)
        elif kind == "replicas":
            yield _moved(topic, partition, after["brokers"])
        elif kind in ("compaction", "partition", "move"):
            yield _Claim(("topic", topic), lambda change: change.action == "changed", has_value=False)
        elif kind in ("topic", "acl", "user", "token") and None in (before, after):
            yield _done((kind, name), "created" if before is None else "deleted")
        elif kind in ("user", "token", "feature"):
            yield _Claim((kind, name), lambda change: True, has_value=False)
        else:
            yield from _settings(("broker", ALL_BROKERS) if kind == "all" else (kind, name), before or {}, after or {})


def _settings(resource: tuple[str, str], before: Mapping[str, Any], after: Mapping[str, Any]) -> Iterator[_Claim]:
    if after.get("partitions") != before.get("partitions"):
        yield _valued(resource, "partitions", str(after.get("partitions")))
    for part, text in (("configs", str), ("limits", limit_text)):
        old, new = before.get(part) or {}, after.get(part) or {}
        for field in old.keys() | new.keys():
            if old.get(field) != (value := new.get(field)):
                yield _valued(resource, field, None if value is None else text(value))


def _valued(resource: tuple[str, str], field: str, value: str | None) -> _Claim:
    return _Claim(resource, lambda change: change.field == field and change.new in (value, HIDDEN))


def _moved(topic: str, partition: str, brokers: Iterable[int]) -> _Claim:
    """The journal has the brokers in sorted order."""
    field, wanted = f"replicas of partition {partition}", set(map(str, brokers))
    return _Claim(("topic", topic), lambda change: change.field == field and {*str(change.new).split(",")} == wanted)


def _done(resource: tuple[str, str], action: str) -> _Claim:
    return _Claim(resource, lambda change: change.action == action)
