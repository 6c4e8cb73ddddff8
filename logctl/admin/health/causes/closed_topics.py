"""Topics that a stopped restore or deletion has left closed to producers, or with interim settings."""

from __future__ import annotations

from collections.abc import Collection, Iterator, Mapping, Sequence
from typing import TYPE_CHECKING, Final, NamedTuple

from logctl.admin.configs.closing_marker import marker_of, unmarking
from logctl.admin.health.causes.model import Cause, Remedy, cause, change_remedy, read_remedy
from logctl.admin.restoring.denials import temporary_rules, visible_rules
from logctl.admin.restoring.interim import INTERIM_TIMESTAMP_LIMIT, has_interim_settings
from logctl.client.admin.configs import topic_configs, topic_overrides
from logctl.client.deadline import Deadline
from logctl.client.routing import Cluster
from logctl.common.system import shell_words
from logctl.wire.closed_topics import MARKER_SETTING

if TYPE_CHECKING:
    from logctl.admin.journal.history import JournalledPlan

_SIGNS: Final = (MARKER_SETTING, "message.timestamp.before.max.ms", "message.timestamp.difference.max.ms")
_ONLY_SAVED: Final = "the topic's newest records are then only in the backup"


class ClosedTopic(NamedTuple):
    """`denied`: the principals of the topic's temporary ACLs."""

    name: str
    configs: Mapping[str, str]
    denied: Sequence[str] = ()

    @property
    def purpose(self) -> str:
        return marker.purpose if (marker := marker_of(self.configs)) else "restore"


class _KnownRestore(NamedTuple):
    replace_command: str
    final_changes: Mapping[str, str | None] | None = None
    met_producer: bool = False
    replaces: bool = False


def closed_topics(cluster: Cluster, names: Collection[str], deadline: Deadline) -> list[ClosedTopic]:
    """Return those of the topics that have a marker or interim settings, and all topics with temporary ACLs."""

    def own_settings(topics: Collection[str], settings: list[str] | None) -> dict[str, dict[str, str]]:
        entries, _ = topic_configs(cluster, topics, deadline, settings)
        return {topic: topic_overrides(configs) for topic, configs in entries.items()}

    signs = own_settings(names, list(_SIGNS))
    suspects = [name for name, own in signs.items() if marker_of(own) or INTERIM_TIMESTAMP_LIMIT in own.values()]
    configs = {
        name: own for name, own in own_settings(suspects, None).items() if marker_of(own) or has_interim_settings(own)
    }
    denied: dict[str, list[str]] = {}
    for rule in temporary_rules(visible_rules(cluster, deadline)):
        denied.setdefault(rule.resource_name, []).append(rule.principal)
    return [ClosedTopic(name, configs.get(name, {}), denied.get(name, ())) for name in sorted({*configs, *denied})]


def closed_topic_cause(topic: ClosedTopic, records: Sequence[JournalledPlan]) -> Cause | None:
    """Return the cause with the ways out, or None if one of these plans is at work on the topic."""
    plans = [record for record in records if _works_on(record, topic)]
    if any(record.running for record in plans):
        return None
    stopped = plans[-1] if plans and plans[-1].outcome != "done" else None
    own = stopped if stopped and not stopped.is_foreign else None
    purpose, restore = topic.purpose, _known_restore(own, topic.name)
    remedies = list(_ways_to_give_up(topic, restore))
    hints = [] if stopped else [f"check first that the {purpose} is not running on another machine"]
    if restore.met_producer:
        hints.append("a producer has written to the topic: stop the topic's clients, and then finish the restore")
        remedies.insert(0, read_remedy("finish the restore", shell_words.split(restore.replace_command)[1:]))
    else:
        hints.append(f"to finish the {purpose}, repeat its command")
        if own:
            remedies.insert(0, read_remedy(f"finish the {purpose}", ["audit", "resume", own.plan_id]))
        if has_interim_settings(topic.configs):
            hints.append(f"if producers have written meanwhile, stop them and run `{restore.replace_command}`")
    return cause(
        "change-abandoned",
        "warning",
        f"topic {topic.name}",
        f"The {purpose} of topic {topic.name} is unfinished",
        "; ".join(_states(topic)),
        hint="; ".join(hints),
        remedies=remedies,
        variant=purpose,
    )


def _known_restore(record: JournalledPlan | None, name: str) -> _KnownRestore:
    """Return what this plan says of the topic's restore from a backup."""
    from logctl.admin.restoring.other_producers import OtherProducer

    command = f"logctl backup restore --topic {name} --replace"
    if record is None:
        return _KnownRestore(command)
    for number, step in enumerate(record.document["steps"]):
        arguments = step["arguments"]
        if "interim_configs" in arguments and arguments["topic"]["name"] == name:
            return _KnownRestore(
                shell_words.from_stored(arguments.get("replace_command", command)),
                {**dict.fromkeys(arguments["interim_configs"]), **arguments["topic"]["configs"]},
                OtherProducer.journal_code in record.step(number).codes,
                arguments.get("replace", False),
            )
    return _KnownRestore(command)


def _works_on(record: JournalledPlan, topic: ClosedTopic) -> bool:
    from logctl.admin.restoring.target import restored_resource

    steps = record.document["steps"]
    if topic.purpose == "deletion":
        return any(step["action"] == "topic.delete" and step["arguments"].get("name") == topic.name for step in steps)
    resources = {(resource["kind"], resource["name"]) for step in steps for resource in step["about"]}
    return restored_resource(topic.name) in resources


def _states(topic: ClosedTopic) -> Iterator[str]:
    if marker := marker_of(topic.configs):
        error = "MESSAGE_TOO_LARGE" if marker.closure == "sealed" else "NOT_ENOUGH_REPLICAS"
        yield f"the topic is closed, and its producers get {error}"
    if topic.denied:
        yield "temporary ACLs deny writes to the topic"
    if topic.purpose == "restore":
        yield "records may be missing"
    if has_interim_settings(topic.configs):
        yield "interim settings keep records from expiring or being compacted"


def _ways_to_give_up(topic: ClosedTopic, restore: _KnownRestore) -> Iterator[Remedy]:
    final_changes = restore.final_changes
    is_interim, changes = has_interim_settings(topic.configs), unmarking(topic.configs)
    label = "give up, and reopen the topic"
    if is_interim and final_changes:
        label, changes = "give up, and use the topic with its final settings", {**changes, **final_changes}
    if is_interim and restore.replaces:
        label += f" ({_ONLY_SAVED})"
    elif is_interim and not final_changes:
        label += f" (after --replace, {_ONLY_SAVED})"
    values = {name: value for name, value in changes.items() if value is not None}
    unset = sorted(changes.keys() - values.keys())
    if values:
        yield change_remedy(label, "config set", topic=[topic.name], settings=values, delete_config=unset)
    elif unset:
        yield change_remedy(label, "config unset", topic=[topic.name], settings=unset)
    if topic.denied:
        denials = {"deny_principal": list(topic.denied), "deny_host": ["*"], "operation": ["write"]}
        yield change_remedy("give up, and remove the temporary ACLs", "acl revoke", topic=[topic.name], **denials)
    if is_interim and not final_changes:
        yield _settings_template(topic)


def _settings_template(topic: ClosedTopic) -> Remedy:
    """Return the command that ends the interim settings. The operator fills in the policy and the retention, because
    the brokers' defaults would let the records of a compacted topic expire."""
    limits = sorted(name for name, value in topic.configs.items() if value == INTERIM_TIMESTAMP_LIMIT)
    words = ["config", "set", "cleanup.policy=POLICY", "retention.ms=DURATION", "--topic", topic.name]
    for name in ("retention.bytes", "message.timestamp.type", *limits):
        words += ["--delete-config", name]
    return read_remedy("give up, and set the topic's former POLICY (compact or delete) and DURATION", words)
