"""Puts the declared and the present values of each resource side by side, as flat fields of text."""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterable, Iterator, Mapping
from functools import partial
from typing import Any, Final, NamedTuple

from logctl.admin.acls import acls
from logctl.admin.acls.rules import Rule
from logctl.admin.changes.drift import EXISTENCE, ITERATIONS, PASSWORD, Difference
from logctl.admin.changes.snapshot import Resource, Snapshot, Topic
from logctl.admin.configs.closing_marker import marker_of
from logctl.admin.journal.applied import Values, applied_name
from logctl.admin.quotas import quotas
from logctl.admin.quotas.quotas import DEFAULT
from logctl.admin.state.declared_topic import DeclaredTopic
from logctl.admin.state.entries import DeclaredQuota, DeclaredUser
from logctl.admin.state.files import Declared, Item, resource_of
from logctl.admin.team.field_values import (
    COUNTS,
    SET,
    count_values,
    limit_values,
    setting_values,
)
from logctl.admin.team.temporary_settings import TemporarySettings
from logctl.admin.users import users
from logctl.security.secrets import HIDDEN

_EXISTS: Final = {EXISTENCE: SET}


class Compared(NamedTuple):
    """A resource that the files declare in `item`, or else an undeclared resource of `owner`."""

    resource: Resource
    owner: str
    declared: Values
    present: Values
    is_complete: bool = False
    """The declaration names all settings, limits or mechanisms, so --delete removes the others."""
    item: Item | None = None
    keeping: Callable[[Values], object] | None = None
    """Returns the declaration with these present values in place of its own."""
    entry: Mapping[str, Any] = {}
    """The entry of a state file that would declare an undeclared resource."""
    masked: Collection[str] = ()
    """The fields whose values must not be shown."""
    replaces_password: bool = False
    topic_id: str = ""
    unrecorded: Mapping[str, tuple[str, str]] = {}
    """In a drift check, the present and the declared value of each differing field that no apply records."""
    versions: tuple[int, int] = (0, 0)
    """A subject's latest version, and the version that its declared schema has or will get; 0 where unknown."""

    def shown(self, difference: Difference) -> Difference:
        """Return the difference as a plan may show it."""
        if difference.field not in self.masked:
            return difference
        return difference._replace(present=difference.present and HIDDEN, declared=difference.declared and HIDDEN)


def compared_resources(declared: Declared, snapshot: Snapshot, temporary: TemporarySettings) -> Iterator[Compared]:
    """Yield the declared topics, ACLs, quotas and users."""
    rules, limits, logins = set(acls.rules_seen(snapshot)), quotas.quotas_seen(snapshot), users.users_seen(snapshot)
    for item in declared.items:
        values: Values
        keeping: Callable[[Values], object]
        topic_id = ""
        match wanted := item.wanted:
            case DeclaredTopic(is_skipped=False):
                topic = snapshot.topics.get(wanted.name)
                if topic and (marker_of(topic.configs or {}) or temporary.is_restoring(topic)):
                    continue  # its restore or deletion is unfinished
                kind, values, present = "topic", _declared_topic(wanted, topic), _topic_values(topic, temporary)
                is_complete, keeping = wanted.configs is not None, partial(_kept_topic, wanted)
                topic_id = topic.id_text if topic else ""
            case DeclaredQuota():
                kind, values, present = (
                    "quota",
                    limit_values(wanted.limits),
                    limit_values(limits.get(wanted.subject, {})),
                )
                is_complete, keeping = True, partial(_kept_quota, wanted)
            case DeclaredUser():
                kind, values = "user", dict.fromkeys((EXISTENCE, *wanted.mechanisms), SET)
                user = logins.get(wanted.name)
                present = dict.fromkeys((EXISTENCE, *user.mechanisms), SET) if user else {}
                is_complete, keeping = bool(wanted.mechanisms), partial(_kept_user, wanted)
            case _:
                if item.kind == "acls":
                    present = _EXISTS if wanted in rules else {}
                    yield Compared(Resource("acl", str(wanted)), item.owner, _EXISTS, present, item=item)
                continue
        resource = Resource(kind, str(wanted))
        yield Compared(resource, item.owner, values, present, is_complete, item, keeping, topic_id=topic_id)


def undeclared_resources(
    removed: Iterable[tuple[str, Rule | str, str]], snapshot: Snapshot, temporary: TemporarySettings
) -> Iterator[Compared]:
    """Yield the resources of `KindPlan.removed`."""
    subjects = {str(subject): (subject, limits) for subject, limits in quotas.quotas_seen(snapshot).items()}
    for section, thing, owner in removed:
        name = str(thing)
        present: Values = _EXISTS
        entry: dict[str, Any] = thing._asdict() if isinstance(thing, Rule) else {"name": name}
        if section == "topics":
            marker = marker_of(snapshot.topics[name].configs or {})
            if marker and marker.purpose != "restore" and not temporary.is_restoring(snapshot.topics[name]):
                continue  # its deletion has begun, so the closing settings are no hotfix
            present = _topic_values(snapshot.topics[name], temporary)
            entry |= {field: int(count) for field in COUNTS if (count := present.get(field))}
            entry["configs"] = {key: value for key, value in present.items() if key not in (EXISTENCE, *COUNTS)}
        elif section == "quotas":
            subject, limits = subjects[name]
            present = limit_values(limits)
            entry = {kind.replace("-", "_"): DEFAULT if part is None else part for kind, part in subject.parts}
            entry["limits"] = present
        yield Compared(resource_of(section, name), owner, {}, present, is_complete=True, entry=entry)


def declaring_drift(declared: Declared, drift: Iterable[Difference], resources: Iterable[Compared]) -> Declared:
    """Return the declarations of files that have adopted the drift."""
    kept: dict[Resource, dict[str, str | None]] = {}
    passwords = set()
    earlier_fields = dict(declared.removals.earlier_fields)
    for difference in drift:
        if difference.field == PASSWORD and difference.resource.kind == "user":
            passwords.add(difference.resource.name)
            continue
        kept.setdefault(difference.resource, {})[difference.field] = difference.present
        name = applied_name(difference.resource)
        earlier_fields[name] = set(earlier_fields.get(name, ())) - {difference.field}
    keeping = {compared.resource: compared.keeping for compared in resources}
    items = []
    for item in declared.items:
        if (resource := resource_of(item.kind, str(item.wanted))) not in kept:
            items.append(item)
        elif EXISTENCE not in kept[resource] and (keep := keeping[resource]):
            items.append(item._replace(wanted=keep(kept[resource])))
    return declared._replace(
        items=tuple(items),
        kept=frozenset(kept),
        kept_passwords=frozenset(passwords),
        removals=declared.removals._replace(earlier_fields=earlier_fields),
    )


def compared_item(
    item: Item, declared: Values, present: Values | None, keeping: Callable[[Values], object]
) -> Compared:
    """Return a resource of a service; `present` is None if the resource does not exist."""
    values = {**_EXISTS, **{field: value for field, value in declared.items() if value is not None}}
    present = {} if present is None else {**_EXISTS, **present}
    return Compared(resource_of(item.kind, str(item.wanted)), item.owner, values, present, True, item, keeping)


def _topic_values(topic: Topic | None, temporary: TemporarySettings) -> Values:
    """Return the lasting values of a topic, which are not those that a compaction trigger has set."""
    if topic is None:
        return {}
    configs: dict[str, str | None] = dict(topic.configs or {})
    for replaced in temporary.of(topic) if configs else ():
        configs |= replaced.own
    return {**_EXISTS, **count_values(len(topic.partitions), topic.replication_factor), **setting_values(configs)}


def _declared_topic(wanted: DeclaredTopic, topic: Topic | None) -> Values:
    factor = wanted.replication_factor if topic is None or topic.replication_factor else None
    return {**_EXISTS, **count_values(wanted.partitions, factor), **setting_values(wanted.configs or {})}


def _kept_topic(wanted: DeclaredTopic, kept: Values) -> DeclaredTopic:
    configs = {**(wanted.configs or {}), **kept}
    return wanted._replace(
        partitions=None if "partitions" in kept else wanted.partitions,
        replication_factor=None if "replication_factor" in kept else wanted.replication_factor,
        configs=None
        if wanted.configs is None
        else {name: value for name, value in configs.items() if value is not None and name not in COUNTS},
    )


def _kept_quota(wanted: DeclaredQuota, kept: Values) -> DeclaredQuota:
    limits = {**limit_values(wanted.limits), **kept}
    return wanted._replace(limits={name: float(limit) for name, limit in limits.items() if limit is not None})


def _kept_user(wanted: DeclaredUser, kept: Values) -> DeclaredUser:
    mechanisms = {**dict.fromkeys(wanted.mechanisms, SET), **kept, ITERATIONS: None}
    return wanted._replace(
        mechanisms=tuple(name for name, value in mechanisms.items() if value),
        iterations=None if ITERATIONS in kept else wanted.iterations,
    )
