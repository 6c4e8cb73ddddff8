"""Topics that a stopped restore or deletion has left closed to producers, or incomplete."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from typing import TYPE_CHECKING, Final, NamedTuple

from logctl.admin.health.causes.evidence import Evidence, Unexplained
from logctl.admin.health.causes.model import Cause, Remedy, cause, change_remedy, read_remedy
from logctl.admin.restoring.interim import INTERIM_TIMESTAMP_LIMIT, has_interim_settings
from logctl.common.advice import Command

if TYPE_CHECKING:
    from logctl.admin.journal.history import JournalledPlan
    from logctl.admin.restoring.left_closed import ClosedTopic

_FINAL_FIRST: Final = "to give up, first set the final settings"
_ONLY_SAVED: Final = "the topic's newest records are then only in the backup"


class _KnownRestore(NamedTuple):
    replace_command: Command
    final_changes: Mapping[str, str | None] | None = None
    met_producer: bool = False
    replaces: bool = False
    store_options: Sequence[str] = ()


def closed_topic_causes(evidence: Evidence, unexplained: Unexplained) -> list[Cause]:
    unexplained.take_check("closed-topics")
    return list(map(closed_topic_cause, evidence.view.closed_topics))


def closed_topic_cause(topic: ClosedTopic) -> Cause:
    """Return the cause with the commands that finish the work or give up."""
    stopped = topic.plan
    own = stopped if stopped and not stopped.is_foreign else None
    purpose, restore = topic.purpose, _known_restore(own, topic.name)
    remedies = list(_ways_to_give_up(topic, restore))
    hints = [] if stopped else [f"check first that the {purpose} is not running on another machine"]
    if restore.met_producer:
        hints.append("a producer has written to the topic: stop the topic's clients, and then finish the restore")
        remedies.insert(0, read_remedy("finish the restore", restore.replace_command.words))
    else:
        hints.append(f"to finish the {purpose}, repeat its command")
        if own:
            remedies.insert(0, read_remedy(f"finish the {purpose}", ["audit", "resume", own.plan_id]))
        if topic.entry or has_interim_settings(topic.configs):
            hints.append(f"if producers have written meanwhile, stop them and run {restore.replace_command}")
    if topic.entry and not has_interim_settings(topic.configs):
        hints.append("if another machine has finished the restore, only end it here with --give-up")
    if topic.marker and not topic.marker.purpose:
        hints.append(
            f"this machine has no record of the topic's earlier {' and '.join(topic.marker.own)}; "
            f"{Command(t'backup restore --topic {topic.name} --as NAME --dry-run')} shows the saved settings"
        )
    return cause(
        "change-abandoned",
        "critical" if any(topic.refusals()) else "warning",
        f"topic {topic.name}",
        f"The {purpose} of topic {topic.name} is unfinished",
        "; ".join(_states(topic)),
        hint="; ".join(hints),
        remedies=remedies,
        variant=purpose,
    )


def reopening_remedies(topic: ClosedTopic) -> Iterator[Remedy]:
    """Yield the commands that give up a topic's deletion."""
    return _ways_to_give_up(topic, _known_restore(None, topic.name))


def _known_restore(record: JournalledPlan | None, name: str) -> _KnownRestore:
    """Return what this plan says of the topic's restore from a backup."""
    from logctl.admin.restoring.other_producers import OtherProducer

    command = Command(t"backup restore --topic {name} --replace")
    if record is None:
        return _KnownRestore(command)
    for number, step in enumerate(record.document["steps"]):
        arguments = step["arguments"]
        if "interim_configs" in arguments and arguments["topic"]["name"] == name:
            stored = arguments.get("replace_command", "").removeprefix("logctl ")
            return _KnownRestore(
                Command(stored) if stored else command,
                {**dict.fromkeys(arguments["interim_configs"]), **arguments["topic"]["configs"]},
                OtherProducer.journal_code in record.step(number).codes,
                arguments.get("replace", False),
                _store_options(**arguments["store"]) if "store" in arguments else (),
            )
    return _KnownRestore(command)


def _store_options(url: str, settings: Mapping[str, str], **_: object) -> list[str]:
    return ["--store", url, *(f"--store-config={name}={value}" for name, value in settings.items())]


def _states(topic: ClosedTopic) -> Iterator[str]:
    yield from topic.refusals()
    if topic.purpose == "restore":
        yield "records may be missing"
    if has_interim_settings(topic.configs):
        yield "interim settings keep records from expiring or being compacted"
    elif topic.entry and topic.entry.final_changes:
        yield f"the topic has interim values of {', '.join(topic.entry.final_changes)}"


def _ways_to_give_up(topic: ClosedTopic, restore: _KnownRestore) -> Iterator[Remedy]:
    final_changes = restore.final_changes
    is_interim, changes = has_interim_settings(topic.configs), topic.marker.own if topic.marker else {}
    label = "give up, and reopen the topic"
    if topic.marker and not topic.marker.purpose:
        label += " with the brokers' defaults"
    if is_interim and final_changes:
        label = _FINAL_FIRST if topic.entry else "give up, and use the topic with its final settings"
        changes = {**changes, **final_changes}
    elif topic.entry:
        label, changes = _FINAL_FIRST, {**changes, **topic.entry.final_changes}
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
    if is_interim and not final_changes and not topic.entry:
        yield _settings_template(topic)
    if topic.entry:
        label = "give up, and use the topic as it is" + (f" ({_ONLY_SAVED})" if restore.replaces else "")
        give_up = Command(t"backup restore --topic {topic.name} --give-up {[*restore.store_options]}")
        yield read_remedy(label, give_up.words)


def _settings_template(topic: ClosedTopic) -> Remedy:
    """Return the command that ends the interim settings. The operator fills in the policy and the retention, because
    the brokers' defaults would let the records of a compacted topic expire."""
    limits = sorted(name for name, value in topic.configs.items() if value == INTERIM_TIMESTAMP_LIMIT)
    words = ["config", "set", "cleanup.policy=POLICY", "retention.ms=DURATION", "--topic", topic.name]
    for name in ("retention.bytes", "message.timestamp.type", *limits):
        words += ["--delete-config", name]
    return read_remedy("give up, and set the topic's former POLICY (compact or delete) and DURATION", words)
