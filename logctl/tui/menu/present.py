"""What the menu shows beside each action: the present value, or why the action does not apply."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from typing import Final, NamedTuple

from logctl.admin.listings.short_names import NameRoom, numbered, short_names
from logctl.admin.listings.units import NOT_READ, count_text, rate_count_text, size_text
from logctl.admin.listings.wording import counted
from logctl.admin.topics.figures import retention_text
from logctl.tui.data.collect import Item, PolledSource
from logctl.tui.data.sources import HEALTH, LAG
from logctl.tui.data.store import ReadingStore
from logctl.tui.menu.subject import SelectedSubject
from logctl.tui.screens.acls import ACLS
from logctl.tui.screens.quotas import QUOTAS, limits_of
from logctl.tui.screens.readers import ReadersView
from logctl.tui.screens.topic_acls import TopicAclsView
from logctl.tui.screens.topic_page import faults_text, records_text, summary_source, topic_faults
from logctl.tui.screens.users import USERS
from logctl.tui.widgets.verdicts import lag_state

_READERS_SHOWN: Final = 6
_READER_CELLS: Final = 18


class PresentValue(NamedTuple):
    """Where the action does not apply, `text` is the reason."""

    text: str = ""
    applies: bool = True


PresentValues = Mapping[str, PresentValue]
"""By the name of the action."""


class SubjectState(NamedTuple):
    """`sources` are read while the menu is open. `row` has the fields that the subject's actions take."""

    sources: Sequence[PolledSource]
    row: Item
    values: PresentValues


def subject_state(subject: SelectedSubject, store: ReadingStore) -> SubjectState:
    """Return what the store knows of the subject now."""
    return _STATES[subject.kind](subject.name, store)


def shared_obstacles(subjects: Sequence[SelectedSubject], store: ReadingStore) -> PresentValues:
    """Return the actions that apply to none of the subjects, as far as that is known without a read for each."""
    if subjects[0].kind != "broker":
        return {f"{subjects[0].list_view}.grant": _lacking(store, ACLS) or PresentValue()}
    starts = (_broker(subject.name, store).values.get("brokers.start", PresentValue()) for subject in subjects)
    if any(start.applies for start in starts):
        return {}
    return {"brokers.start": PresentValue("the brokers are running", applies=False)}


def _unread(store: ReadingStore, source: PolledSource) -> PresentValue | None:
    """Return what stands for a value whose source has not answered. The action stays possible: its plan decides."""
    reading = store.reading(source.name)
    if reading.value is not None:
        return None
    return PresentValue(NOT_READ if reading.error is None else f"unknown: {reading.error.message}")


def _lacking(store: ReadingStore, source: PolledSource) -> PresentValue | None:
    """As `_unread`, or the reason why the cluster does not offer the source."""
    reason = store.fact(source.name, "lacking")
    return PresentValue(reason, applies=False) if reason else _unread(store, source)


def _joined(*parts: object) -> PresentValue:
    return PresentValue(", ".join(str(part) for part in parts if part))


def _topic(name: str, store: ReadingStore) -> SubjectState:
    summary, readers = summary_source(name), ReadersView(store, name)
    lag, row = readers.sources()[0], store.item(summary.name, name)
    values = {
        "topics.readers": _unread(store, lag) or _readers(readers.items(), store.value(lag.name).errors),
        "topics.clients": _joined("who writes and reads how much"),
        "topics.grant": _lacking(store, ACLS) or _topic_access(TopicAclsView(store, name).items()),
        "topics.acls": _lacking(store, ACLS) or _joined(counted(len(TopicAclsView(store, name).items()), "ACL")),
    }
    if row is None:
        values["topics.messages"] = _unread(store, summary) or PresentValue()
    else:
        values |= _topic_figures(row, faults_text(topic_faults(store, name)))
    return SubjectState((summary, lag, ACLS), row or {"name": name}, values)


def _topic_figures(topic: Item, faults: str) -> PresentValues:
    count, size_bytes, rate = topic["records"], topic["leader_size_bytes"], topic["records_per_s"]
    records = count is not None and f"{records_text(topic)} record{'s' * (count != 1)}"
    size = size_bytes is not None and size_text(size_bytes)
    policy, partitions = topic["cleanup_policy"], counted(topic["partitions"], "partition")
    is_compacted = policy is None or "compact" in policy
    return {
        "topics.messages": _joined(records, rate and rate_count_text(rate)),
        "topics.partitions": _joined(partitions, faults),
        "topics.move": _joined(
            f"replication factor {topic['replication_factor']}", topic.get("is_moving") and "moving"
        ),
        "topics.retention": _joined(retention_text(topic), size and f"holds {size}"),
        "topics.trigger": _joined(size) if is_compacted else PresentValue("not a compacted topic", applies=False),
        "topics.add-partitions": _joined(partitions),
        "topics.configs": _joined(policy and f"cleanup.policy={policy}"),
        "topics.empty": PresentValue("the topic has no records", applies=False) if count == 0 else _joined(records),
        "topics.delete": _joined(records, size),
    }


def _readers(groups: Sequence[Item], errors: Mapping[str, str]) -> PresentValue:
    behind = sorted(groups, key=lambda group: -(group["lag"] or 0))[:_READERS_SHOWN]
    names, room = [group["name"] for group in behind], NameRoom(_READER_CELLS)
    forms = numbered(short_names(names, room), names, room)
    parts = [f"{forms.get(group['name'], group['name'])}: {_lag_text(group, 'lag')}" for group in behind]
    parts += [f"{len(groups) - len(behind):,} more"] * (len(groups) > len(behind))
    parts += ["some groups could not be read"] * bool(errors)
    return PresentValue("; ".join(parts) or "no group reads the topic")


def _lag_text(group: Item, field: str) -> str:
    lag, sign = group[field], "+" if group.get(f"{field}_is_minimum") else ""
    return "lag unknown" if lag is None else f"lag {count_text(lag)}{sign}"


def _topic_access(acls: Sequence[Item]) -> PresentValue:
    def allowed(operation: str) -> str:
        grants = (acl for acl in acls if acl["permission"] == "allow" and acl["operation"] in (operation, "all"))
        principals = {acl["principal"] for acl in grants}
        return f"{operation}: {'everyone' if 'User:*' in principals else counted(len(principals), 'principal')}"

    denials = sum(acl["permission"] == "deny" for acl in acls)
    if not acls:
        return PresentValue("no ACL applies to the topic")
    return _joined(allowed("read"), allowed("write"), denials and counted(denials, "denial"))


def _group(name: str, store: ReadingStore) -> SubjectState:
    group = store.item(LAG.name, name)
    grant = {"groups.grant": _lacking(store, ACLS) or PresentValue()}
    if group is None:
        return SubjectState((LAG, ACLS), {"name": name}, {"groups.lag": _unread(store, LAG) or PresentValue(), **grant})
    members, partitions = counted(group["member_count"], "member"), group["partitions"]
    no_offsets = PresentValue("no committed offset is known", applies=False)
    offsets = _joined(counted(group["partition_count"], "partition"))
    worst = partitions[0] if partitions else None
    values = {
        "groups.lag": _joined(_lag_text(group, "total_lag"), lag_state(group)),
        "groups.record": _joined(f"{worst['topic']}:{worst['partition']}") if worst else no_offsets,
        "groups.reset": _joined(_lag_text(group, "total_lag"), f"{members} running" * bool(group["member_count"])),
        "groups.members": _joined(members, group["state"]),
        "groups.delete": _joined(group["state"], members),
        "groups.remove-members": PresentValue(members)
        if group["member_count"]
        else PresentValue("the group has no members", applies=False),
        "groups.delete-offsets": offsets,
        "groups.clone-offsets": offsets,
    }
    return SubjectState((LAG, ACLS), group, values | grant)


def _broker(name: str, store: ReadingStore) -> SubjectState:
    brokers = store.fact(HEALTH.name, "broker_figures") or ()
    broker = next((broker for broker in brokers if str(broker["id"]) == name), None)
    if broker is None:
        return SubjectState((), {"name": f"node-{name}", "id": int(name)}, {})
    size = broker["size_bytes"] is not None and f"holds {size_text(broker['size_bytes'])}"
    is_running = broker["state"] in ("running", "cordoned") and not store.is_stale(HEALTH)
    stopped_only = PresentValue("the broker is running", applies=False) if is_running else _joined(broker["state"])
    values = {
        "brokers.partitions": _joined(f"leads {counted(broker['leaders'], 'partition')}"),
        "brokers.start": stopped_only,
        "brokers.logdirs": _joined(broker["used_share"] is not None and f"disk {broker['used_share']:.0%} full"),
        "brokers.drain": _joined(size),
        "brokers.decommission": _joined(size, broker["controller"] and "active controller"),
        "brokers.unregister": stopped_only,
    }
    return SubjectState((), broker, values)


def _user(name: str, store: ReadingStore) -> SubjectState:
    user = store.item(USERS.name, name)
    if user is not None:
        password = _joined(*(credential["mechanism"] for credential in user["credentials"]))
    else:
        reason = _lacking(store, USERS) or PresentValue("the user has no SCRAM password")
        password = reason._replace(applies=False)
    acls = sum(acl["principal"] == f"User:{name}" for acl in store.items(ACLS.name))
    quotas = [quota for quota in store.items(QUOTAS.name) if {"type": "user", "name": name} in quota["entity"]]
    limits = [f"{limit} {value[0][0]}" for quota in quotas for limit, value in limits_of(quota)]
    values = {
        "users.alter": password,
        "users.delete": password,
        "users.grant": _lacking(store, ACLS) or _joined(counted(acls, "ACL")),
        "users.quota": _lacking(store, QUOTAS) or _joined(*limits or ["no quota of its own"]),
    }
    return SubjectState((USERS, ACLS, QUOTAS), user or {"name": name}, values)


_STATES: Final[Mapping[str, Callable[[str, ReadingStore], SubjectState]]] = {
    "topic": _topic, "group": _group, "broker": _broker, "user": _user,
}  # fmt: skip
