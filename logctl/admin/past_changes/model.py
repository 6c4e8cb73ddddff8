"""The changeable state of a cluster, the differences between two states, and the history that they add up to.

Theory of operation
-------------------
Both sources reduce a cluster to `Resource`s of a few kinds. The metadata log gives the state before and after each
batch, and so exact times. Describing the cluster gives the state at each visit, and so intervals. `differences` turns
either pair into changes. A resource holds no secret and nothing that was derived from one: a secret value is HIDDEN.
"""

from __future__ import annotations

from collections.abc import Container, Iterable, Iterator, Mapping
from typing import Final, NamedTuple

import msgspec

from logctl.admin.listings.wording import counted
from logctl.admin.quotas.quotas import Subject, in_order
from logctl.security.secrets import HIDDEN

KINDS: Final = ("topic", "broker", "acl", "quota", "user", "token", "group", "client-metrics", "feature")
ALL_BROKERS: Final = "(all)"
"""The name of the broker that has the brokers' default settings."""
UP, STOPPING, STOPPED, FENCED, ABSENT = "up", "stopping", "stopped", "fenced", "absent"
"""Of a broker. The log tells an orderly stop from a lost broker; a description only sees that the broker is absent."""
UNKNOWN: Final = "(unknown)"
_KEPT_MS: Final = 35 * 86_400_000
_KEPT_CHANGES: Final = 100_000
_CREATED_AS_A_WHOLE: Final = ("topic", "acl", "user", "token")


class Resource(msgspec.Struct, array_like=True, gc=False):
    """`values`: its own settings, limits or passwords; None if they could not be read. `state`: a topic's id, or a
    broker's state. `replicas`: by partition, where a running reassignment will leave them. `principal`: whom the
    resource concerns."""

    values: dict[str, str] | None = {}
    state: str = ""
    replicas: list[str] = []
    principal: str = ""

    def copy(self) -> Resource:
        return Resource(dict(self.values or {}), self.state, list(self.replicas), self.principal)


type Resources = dict[str, Resource]


class ClusterChange(msgspec.Struct, array_like=True, gc=False):
    """One change, at `at_ms`; with `after_ms`, at an unknown time between the two. `action`: created, deleted or
    changed; for a broker also joined, left, returned or unregistered. None stands for a value that is not set."""

    kind: str
    name: str
    action: str
    field: str = ""
    old: str | None = None
    new: str | None = None
    principal: str = ""
    at_ms: int = 0
    after_ms: int | None = None

    @property
    def earliest_ms(self) -> int:
        return self.at_ms if self.after_ms is None else self.after_ms


class LogPosition(NamedTuple):
    """The last batch that was replayed. Its time tells whether a log is still the same log."""

    offset: int
    at_ms: int


class History(msgspec.Struct):
    """The changes, the oldest first, and the state that they led to. By kind, the changes are known from `since_ms` to
    `seen_ms`. `is_whole`: the history begins with the cluster. `log_ids`: what the log's records refer to by an id.
    `refused_ms`: when the controller last could not be read."""

    resources: dict[str, Resources] = {}
    since_ms: dict[str, int] = {}
    seen_ms: dict[str, int] = {}
    changes: list[ClusterChange] = []
    is_whole: bool = False
    position: LogPosition | None = None
    log_ids: dict[str, str] = {}
    refused_ms: int = 0

    def compare(self, resources: Mapping[str, Resources], began_ms: int, ended_ms: int) -> None:
        """Add the changes that lead to a state of some kinds, which was read between these times. Each change has the
        interval since its kind was last seen."""
        for kind, present in resources.items():
            former = self.resources.get(kind, {})
            for name in sorted(former.keys() | present.keys()) if kind in self.seen_ms else ():
                before, after = former.get(name), present.get(name)
                if before and after and after.values is None:
                    after.values = before.values
                if before != after:
                    self.add(differences(kind, name, before, after), ended_ms, self.seen_ms[kind])
            self.resources[kind], self.seen_ms[kind] = present, began_ms
            self.since_ms[kind] = min(self.since_ms.get(kind, ended_ms), ended_ms)
        self.position = None

    def add(self, changes: Iterable[ClusterChange], at_ms: int, after_ms: int | None = None) -> None:
        for change in changes:
            change.at_ms, change.after_ms = at_ms, after_ms
            self.changes.append(change)

    def begin_at_snapshot(self, resources: dict[str, Resources], at_ms: int) -> None:
        """Continue with a log that begins in this state. Earlier changes stay, and a gap becomes an interval."""
        self.changes = [change for change in self.changes if change.earliest_ms <= at_ms]
        self.seen_ms = {kind: seen_ms for kind, seen_ms in self.seen_ms.items() if seen_ms < at_ms}
        self.compare(resources, at_ms, at_ms)

    def shortened(self, now_ms: int) -> History:
        """Return the history without the changes that are too old or too many to be stored."""
        recent = [change for change in self.changes[-_KEPT_CHANGES:] if change.at_ms >= now_ms - _KEPT_MS]
        if not (dropped := len(self.changes) - len(recent)):
            return self
        since_ms = {kind: max(since, self.changes[dropped - 1].at_ms) for kind, since in self.since_ms.items()}
        return msgspec.structs.replace(self, changes=recent, since_ms=since_ms, is_whole=False)


def differences(
    kind: str, name: str, before: Resource | None, after: Resource | None, rewritten: Container[str] = ()
) -> Iterator[ClusterChange]:
    """Yield the changes between two states of a resource, without their times. `rewritten`: the secret values that
    were written."""
    principal = (after or before or Resource()).principal

    def change(action: str, field: str = "", old: str | None = None, new: str | None = None) -> ClusterChange:
        return ClusterChange(kind, name, action, field, old, new, principal)

    if kind in _CREATED_AS_A_WHOLE and not (before and after and before.state == after.state):
        if before:
            yield change("deleted", old=_outline(kind, before))
        if after:
            yield change("created", new=_outline(kind, after))
        return
    before, after = before or Resource(), after or Resource()
    if kind == "broker" and (event := _broker_event(before.state, after.state)):
        yield change(event, new=after.state if event == "left" else None)
    if len(before.replicas) != len(after.replicas):
        yield change("changed", "partitions", str(len(before.replicas)), str(len(after.replicas)))
    for number, (old, new) in enumerate(zip(before.replicas, after.replicas, strict=False)):
        if old != new:
            yield change("changed", f"replicas of partition {number}", old, new)
    if before.values is not None and after.values is not None:
        for field in sorted(before.values.keys() | after.values.keys()):
            if before.values.get(field) != after.values.get(field) or field in rewritten:
                yield change("changed", field, before.values.get(field), after.values.get(field))


def _broker_event(before: str, after: str) -> str:
    was_up, is_up = before in (UP, STOPPING), after in (UP, STOPPING)
    if was_up != is_up:
        return ("returned" if before else "joined") if is_up else "left" if after else "unregistered"
    return "unregistered" if before and not after else ""


def _outline(kind: str, resource: Resource) -> str | None:
    """Return what a created or deleted resource consists of."""
    parts = [name if value == HIDDEN else f"{name}={value}" for name, value in sorted((resource.values or {}).items())]
    if kind == "topic" and resource.replicas and UNKNOWN not in resource.replicas:
        replicas = min((replicas.count(",") + 1 for replicas in resource.replicas if replicas), default=0)
        parts[:0] = counted(len(resource.replicas), "partition"), *([counted(replicas, "replica")] if replicas else ())
    return ", ".join(parts) or None


def replicas_text(replicas: Iterable[int], removing: Container[int] = ()) -> str:
    return ",".join([str(broker) for broker in replicas if broker not in removing])


def limit_text(limit: float) -> str:
    return f"{limit:.15g}"


def quota_resource(parts: Iterable[tuple[str, str | None]]) -> tuple[str, str]:
    """Return the name of a quota with these parts, and the principal that it names."""
    subject = Subject(in_order(parts))
    user = dict(subject.parts).get("user")
    return str(subject), f"User:{user}" if user else ""
