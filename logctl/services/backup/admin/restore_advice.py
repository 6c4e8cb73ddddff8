"""Says what a restore does to an existing topic, and builds the command that replaces such a topic."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from typing import Final

from logctl.admin.changes.config_values import as_integer
from logctl.admin.changes.consequence import Consequence, warning
from logctl.admin.changes.drift import EXISTENCE
from logctl.admin.changes.operation import Plan
from logctl.admin.changes.registry import find
from logctl.admin.changes.snapshot import Resource, Topic
from logctl.admin.configs.closing_marker import unmarked
from logctl.admin.contexts.protection import only_backup_store
from logctl.admin.contexts.session import Session
from logctl.admin.journal.owners import read_owners
from logctl.admin.journal.shapes import prose
from logctl.admin.listings.wording import counted
from logctl.admin.team.field_values import COUNTS, is_same
from logctl.client.positions import Range
from logctl.common.advice import Command
from logctl.common.system import shell_words
from logctl.services.backup.admin.location import StoreLocation
from logctl.services.backup.model.points import SavedTopic
from logctl.services.backup.model.selection import TopicSource
from logctl.tier.location import url_of

_FEWER_REPLICAS: Final = "restore-keeps-replicas"


def replace_command(session: Session, store: StoreLocation, source: TopicSource, **options: object) -> Command:
    """Return the command that restores exactly this source with --replace. `options`: further arguments by name."""
    arguments = {
        "topics": [source["topic"]],
        "point": source["following"] or source["base"],
        "end_offset": {number: str(end) for number, end in source.get("end_offsets", {}).items()},
        "replace": True,
        **options,
    }
    return restore_command(session, store, source["until_ms"], arguments)


def restore_command(
    session: Session, store: StoreLocation, until_ms: int | None, arguments: Mapping[str, object]
) -> Command:
    """Return `backup restore` from this store with these arguments by name."""
    given = {**store_arguments(session, store), "until": None if until_ms is None else f"@{until_ms}", **arguments}
    return find("backup", "restore").advised({name: value for name, value in given.items() if value})


def store_arguments(session: Session, store: StoreLocation) -> dict[str, object]:
    """Return the arguments by which a printed command names the store. The context's store needs none."""
    settings = session.connection_settings
    is_of_variable = settings.named_store is not None  # another shell lacks the variable
    of_context = None if is_of_variable else only_backup_store(session.target, settings)
    is_default = of_context and url_of(of_context) == store["url"]
    given = {"store": None if is_default else store["url"], "store_config": store["settings"]}
    return {name: value for name, value in given.items() if value}


def replace_hint(command: Command) -> str:
    return (
        f"to keep the topic's new records behind the restored records, stop its clients and run {command}; "
        "for a copy under another name, give --as NAME in place of --replace"
    )


def replacement_sentence(topic: Topic, held: Sequence[Range], partition_count: int) -> str:
    records = counted(sum(end - first for first, end in held), "record")
    removal = "trim the topic to its end"
    if len(topic.partitions) > partition_count:
        removal = f"delete the topic, whose {len(topic.partitions)} partitions cannot be reduced to {partition_count}"
    return f"first save the existing topic (up to {records}) and {removal}; its records follow the restored records"


def fewer_replicas(topic: Topic, saved: SavedTopic) -> Consequence:
    """Return the harm of a restore into an existing topic with fewer replicas than the saved topic had."""
    name, factor = topic.name, saved["replication_factor"]
    message = f"topic {name} exists with replication factor {topic.replication_factor}, but was saved with {factor}"
    return warning(_FEWER_REPLICAS, message, _replica_advice({name: factor}), topic=name, replication_factor=factor)


def with_joint_replica_advice(plans: Sequence[Plan]) -> list[Plan]:
    """Return the plans in which that harm has the commands for all topics, because a refusal shows one advice."""
    harms = (entry for plan in plans for entry in plan.consequences if entry.kind == _FEWER_REPLICAS)
    advice = _replica_advice({harm.fields["topic"]: harm.fields["replication_factor"] for harm in harms})

    def advised(entry: Consequence) -> Consequence:
        return entry._replace(advice=advice) if entry.kind == _FEWER_REPLICAS else entry

    return [plan._replace(consequences=tuple(map(advised, plan.consequences))) for plan in plans]


def _replica_advice(factors: Mapping[str, int]) -> str:
    topics = {factor: [name for name in factors if factors[name] == factor] for factor in sorted(set(factors.values()))}
    commands = (Command(t"topic alter {names} --replication-factor {factor}") for factor, names in topics.items())
    return f"first run {' and '.join(map(str, commands))}"


def in_place_warnings(topic: Topic, saved: SavedTopic, final: Mapping[str, str | None]) -> Iterator[Consequence]:
    """Yield how a topic that is filled or replaced differs from the saved topic. `final`: the changes of settings."""
    name, count = topic.name, len(saved["partitions"])
    if len(topic.partitions) != count:
        yield (
            warning(
                "restore-changes-partitions",
                f"topic {name} gets {counted(count, 'partition')} in place of {len(topic.partitions)}: stop all its "
                "producers first, also idle producers, which would put keys into wrong partitions for up to five "
                "minutes",
                topic=name,
                partitions=count,
            )
        )
    own = unmarked(topic.configs or {})
    if lost := [f"{key}={value}" for key, value in sorted(own.items()) if final.get(key, value) != value]:
        yield warning(
            "restore-changes-settings",
            f"the saved settings replace {', '.join(lost)} of topic {name}",
            "keep a value with --config NAME=VALUE",
            topic=name,
            lost=lost,
        )
    if gained := [f"{key}={value}" for key, value in sorted(final.items()) if value not in (None, own.get(key))]:
        yield warning(
            "restore-changes-settings", f"topic {name} gets the settings {', '.join(gained)}", topic=name, gained=gained
        )


def state_file_warnings(
    session: Session, name: str, configs: Mapping[str, str], partitions: int
) -> Iterator[Consequence]:
    """Yield warnings if a state file declares other settings, or more partitions. The values may be forged, so they are
    only shown."""
    entry = read_owners(session).of(Resource("topic", name))
    if entry is None:
        return
    if (count := as_integer(entry.values.get("partitions")) or 0) > partitions:
        yield (
            warning(
                "restore-drifts",
                f"topic {name} gets partitions={partitions}, but the state file of owner {entry.owner} declares "
                f"{count}: afterwards add --revert-drift topic/{name} to {Command('state apply')} of that owner's "
                "files",
                topic=name,
                owner=entry.owner,
            )
        )
    declared = {key: entry.values.get(key) for key in entry.declared if key not in (EXISTENCE, *COUNTS)}
    if other := {key: value for key, value in declared.items() if not is_same(key, value, configs.get(key), {})}:
        restored = ", ".join(f"{key}={configs[key]}" if key in configs else f"no {key}" for key in other)
        wanted = [prose(f"{key}={value}") for key, value in other.items()]
        options = " ".join(f"--config {shell_words.quote(setting)}" for setting in wanted)
        yield (
            warning(
                "restore-drifts",
                f"topic {name} gets {prose(restored)}, but the state file of owner {entry.owner} declares "
                f"{', '.join(wanted)}: add {options}, or afterwards add --revert-drift topic/{name} to "
                f"{Command('state apply')} of that owner's files",
                topic=name,
                owner=entry.owner,
            )
        )
