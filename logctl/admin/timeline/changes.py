"""The journalled changes that may explain a history."""

from __future__ import annotations

import re
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping
from contextlib import suppress
from datetime import datetime
from typing import TYPE_CHECKING, Any, Final

from logctl.client.admin.coordinator_faults import OFFSETS_TOPIC
from logctl.common.patterns import matches

if TYPE_CHECKING:
    from logctl.admin.journal.history import JournalledPlan

_ONE_CLIENT: Final = re.compile(r"client-id=([\w.-]+)$")
_ACL: Final = re.compile(r"(allow|deny) .+ ([\w-]+) on ([\w-]+) (prefix )?([\w.*-]+)(?: from \S+)?")
_DATA_OPERATIONS: Final = ("read", "write", "all", "cluster-action", "idempotent-write")
_TOPIC_KINDS: Final = (
    "topic", "partition", "replicas", "replica-dir", "move", "log", "compaction", "tier", "record", "records",
)  # fmt: skip
_CLUSTER_KINDS: Final = (
    "broker", "all", "restart", "process", "service", "engine", "security", "settings", "feature", "throttles",
)  # fmt: skip
_LOGIN_KINDS: Final = ("user", "token")
_WHOLE_CLUSTER: Final = ""
_ANY_CLIENT: Final = "clients"
_NO_CLIENT: Final = "none"


def affected_resources(record: JournalledPlan) -> list[str]:
    """Return what the plan affects, such as 'topic orders', 'client app' or 'acl group shop-*'. The list is empty if
    the plan affects the whole cluster."""
    with suppress(LookupError, TypeError, AttributeError):  # a colleague's entry may be malformed
        affected = {
            resource
            for change in record.document["changes"]
            if change["kind"] not in ("member", "min-isr")
            and (change["kind"] != "throttles" or not record.moves_replicas)
            for resource in _resources(change["kind"], change["name"], change.get("before"))
        }
        removals = (step for step in record.document["steps"] if step["action"] == "member.remove")
        affected.update(f"group {step['arguments']['group']}" for step in removals)
        if affected and not _was_refused(record):
            return [] if _WHOLE_CLUSTER in affected else sorted(affected)
    return [_NO_CLIENT]


def _was_refused(record: JournalledPlan) -> bool:
    """Return whether the plan failed without an effect. A failed move may have copied data."""
    has_no_success = all(step.state == "failed" for step in record.steps.values())
    return record.state == "failed" and has_no_success and not record.moves_replicas


def _resources(kind: str, name: str, before: Mapping[str, Any] | None) -> list[str]:
    """Return what one change affects. A transaction affects the topics that it wrote, which earlier releases did not
    journal. Its commits in the offsets topic do not concern every group."""
    if kind == "transaction" and before and "topics" in before:
        return [f"topic {topic}" for topic in before["topics"] if topic != OFFSETS_TOPIC]
    return [resource_of(kind, name, before is None)]


def resource_of(kind: str, name: str, is_new: bool) -> str:
    """Return what the change of a resource affects; '' for the whole cluster."""
    if kind == "quota" and (client := _ONE_CLIENT.search(name)):
        return f"client {client[1]}"
    if kind == "acl" and (acl := _ACL.fullmatch(name)):
        return _acl_resource(acl, is_new)
    if kind in _TOPIC_KINDS:
        return f"topic {name.partition(':')[0].rpartition(' ')[2]}"
    if kind == "open-transaction":
        return f"topic {name.rpartition('-')[0]}"
    if kind in ("quota", "acl", "transaction") or (kind in _LOGIN_KINDS and not is_new):
        return _ANY_CLIENT
    if kind in _CLUSTER_KINDS:
        return _WHOLE_CLUSTER
    return f"{kind} {name}" if kind in ("group", "sharing") else _NO_CLIENT


def _acl_resource(acl: re.Match[str], is_new: bool) -> str:
    """Return the resources whose clients an ACL concerns. The rights to read and write imply the right to describe."""
    permission, operation, kind, prefix, name = acl.groups()
    if operation not in _DATA_OPERATIONS and (permission, operation) != ("deny", "describe"):
        return _NO_CLIENT
    if kind in ("topic", "group"):
        return f"acl {kind} {name}{'*' if prefix else ''}"
    return _NO_CLIENT if is_new and permission == "allow" else _ANY_CLIENT


def resource_filter(own: Collection[str], client_ids: Collection[str] = ()) -> Callable[[str], bool]:
    """Return a test of whether a resource concerns these topics, groups and client ids."""

    def is_related(resource: str) -> bool:
        kind, _, name = resource.partition(" ")
        if kind == "acl":
            return any(matches(entry, [name]) for entry in own)
        return name in client_ids if kind == "client" else resource in own

    return is_related


def group_filter(group: str, topics: Iterable[str], client_ids: Collection[str]) -> Callable[[str], bool]:
    """Return a test of whether a resource concerns a group. The offsets topic does, but its ACLs do not. Kafka does
    not report a member's principal, so the changes of all users do."""
    is_own = resource_filter({_ANY_CLIENT, f"group {group}", *(f"topic {topic}" for topic in topics)}, client_ids)
    return lambda resource: resource == f"topic {OFFSETS_TOPIC}" or is_own(resource)


def change_text(title: str, state: str, author: str) -> str:
    return f"{title}{'' if state == 'done' else f' ({state})'}, by {author}"


def related_changes(
    plans: Iterable[JournalledPlan], is_related: Callable[[str], bool], begin_ms: int = 0
) -> Iterator[tuple[int, str]]:
    """Yield the time in ms and the text of each plan that may affect a related resource. ACLs from before the group's
    beginning are left out."""

    def applies(resource: str, at_ms: int) -> bool:
        return is_related(resource) and not (resource.startswith("acl ") and at_ms < begin_ms)

    for record in plans:
        with suppress(ValueError):
            at_ms = round(datetime.fromisoformat(record.at).timestamp() * 1000)
            if not (resources := affected_resources(record)) or any(applies(name, at_ms) for name in resources):
                yield at_ms, change_text(record.description, record.state, record.login or record.by)
