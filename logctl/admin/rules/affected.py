"""Finds the resources that a step changes, as far as a site can protect them."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import Any, Final, NamedTuple

from logctl.admin.changes.operation import Step
from logctl.admin.plugins import RuledAction, plugins
from logctl.admin.rules.conditions import magnitude
from logctl.admin.rules.topic_forecast import TopicTransition, setting_edits


class AffectedResource(NamedTuple):
    """`is_deletion`: the resource or some of its data is deleted. `may_create`: the step can create the resource."""

    kind: str
    name: str
    is_deletion: bool
    may_create: bool = False


_RULED: Final = (
    RuledAction("topic.delete", "topic", "name", is_deletion=True),
    RuledAction("topic.add_partitions", "topic", "name"),
    RuledAction("log.trim", "topic", "cuts", is_deletion=True),
    RuledAction("compaction.hurry", "topic", "places", is_deletion=True),
    RuledAction("compaction.trigger", "topic", "places", is_deletion=True),
    RuledAction("transaction.abort", "topic", "topic", is_deletion=True),
    RuledAction("group.delete", "group", "group", is_deletion=True),
    RuledAction("group.read", "group", "group"),
    RuledAction("member.remove", "group", "group"),
    RuledAction("user.delete", "user", "name", is_deletion=True),
    *(ruled for plugin in plugins() for ruled in plugin.ruled_actions),
)
_ACTIONS: Final = {ruled.action: ruled for ruled in _RULED}
PROTECTABLE_KINDS: Final = tuple(dict.fromkeys(ruled.kind for ruled in _RULED))


def affected_by_step(step: Step) -> Iterator[AffectedResource]:
    """Yield the resources that the step's arguments name."""
    action, arguments = step.action, step.arguments
    if action in _ACTIONS:
        _, kind, argument, is_deletion = _ACTIONS[action]
        yield from (AffectedResource(kind, name, is_deletion) for name in _names(arguments[argument]))
    elif action == "partition.elect" and arguments["kind"].lower() == "unclean":
        yield from (AffectedResource("topic", name, True) for name in _names(arguments["partitions"]))
    elif action == "group.set_offsets":
        is_deletion = any(offset is None for *_, offset in arguments["offsets"])
        yield AffectedResource("group", arguments["group"], is_deletion, may_create=not is_deletion)
    elif action == "user.set":
        yield AffectedResource("user", arguments["name"], False, may_create=True)
    elif action == "acl.grant" or action.endswith(".revoke"):
        harmful = "deny" if action == "acl.grant" else "allow"
        for acl in arguments["rules"]:
            if acl["permission"] == harmful:
                yield AffectedResource("user", acl["principal"].removeprefix("User:"), False)
    for entity, _ in setting_edits(step):
        yield AffectedResource(entity.kind, entity.name, False)


def affected_by_transition(transition: TopicTransition) -> Iterator[AffectedResource]:
    """Yield an existing topic that loses replicas or gets other effective settings, also through a broker's setting."""
    before, after, loses_replicas = transition
    if before is not None:
        changed = {name for name in {*before, *after} if before.get(name) != after.get(name)}
        if loses_replicas or changed - {"replication_factor"}:
            yield AffectedResource("topic", after["name"], _deletes_records(before, after))


def _deletes_records(before: Mapping[str, Any], after: Mapping[str, Any]) -> bool:
    """Return whether the retention shrinks, a cleanup policy is added, or remote storage is turned off."""
    old, new = ({*topic.get("cleanup.policy", "").replace(",", " ").split()} for topic in (before, after))
    was_tiered, is_tiered = (topic.get("remote.storage.enable", "").lower() == "true" for topic in (before, after))
    limits = ("retention.ms", "retention.bytes")
    shrinks = any((magnitude(after.get(name)) or 0) < (magnitude(before.get(name)) or 0) for name in limits)
    return shrinks or bool(new - old) or (was_tiered and not is_tiered)


def _names(argument: Any) -> list[str]:
    """Return the names in a name, a list of names, or a list of rows that begin with a name."""
    entries = [argument] if isinstance(argument, str) else argument or ()
    return list(dict.fromkeys(entry if isinstance(entry, str) else entry[0] for entry in entries))
