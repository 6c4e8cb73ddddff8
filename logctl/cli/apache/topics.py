"""kafka-topics."""

from __future__ import annotations

import base64
import sys
from typing import TYPE_CHECKING, Any, Final

from logctl.cli.apache.failures import ScriptFailure, log_failure, sentence
from logctl.cli.apache.options import GivenOptions, Misused
from logctl.cli.apache.session import change, connected, topic_exists
from logctl.cli.apache.topic_patterns import topic_pattern
from logctl.client.names import legal
from logctl.common.errors import LogctlError

if TYPE_CHECKING:
    from logctl.admin.changes.snapshot import Partition, Topic
    from logctl.admin.contexts.session import Session
    from logctl.admin.topics.topics import FoundTopics, TopicSelection

PURPOSE = "This tool helps to create, delete, describe, or change a topic."
OPTIONS = """
--alter                                        Give a topic more partitions.
--at-min-isr-partitions                        Describe partitions with exactly min.insync.replicas in sync.
--bootstrap-server <String>                    A broker, as HOST:PORT. Required.
--command-config <String>                      File of client properties.
--config <String>                              With --create: a setting, as name=value. May be repeated.
--create                                       Create a topic.
--delete                                       Delete topics.
--delete-config <String>                       No effect: use kafka-configs to remove a topic's setting.
--describe                                     Show topics with their partitions.
--exclude-internal                             Leave out internal topics.
--help                                         Show this help.
--if-exists                                    Do not fail if the topic does not exist.
--if-not-exists                                Do not fail if the topic exists already.
--list                                         List the names of topics.
--partition-size-limit-per-response <Integer>  No effect: the option is accepted only for compatibility.
--partitions <Integer>                         Total number of partitions of the topic.
--replica-assignment <String>                  Broker ids of each partition's replicas, such as 1:2,2:3.
--replication-factor <Integer>                 Number of replicas of each partition.
--topic <String>                               Topic name, or (except with --create) a regular expression.
--topic-id <String>                            With --describe: describe the topic with this id.
--topics-with-overrides                        Describe topics that have settings of their own.
--unavailable-partitions                       Describe partitions without a leader.
--under-min-isr-partitions                     Describe partitions with fewer than min.insync.replicas in sync.
--under-replicated-partitions                  Describe partitions with a replica that is out of sync.
--version                                      Show the version.
"""
_ACTIONS: Final = ("create", "list", "alter", "describe", "delete")
_FILTERS: Final = {
    "under-replicated-partitions": "under-replicated",
    "unavailable-partitions": "offline",
    "under-min-isr-partitions": "under-min-isr",
    "at-min-isr-partitions": "at-min-isr",
}
_COLLISION: Final = (
    "WARNING: Due to limitations in metric names, topics with a period ('.') or underscore ('_') could collide. To "
    "avoid issues it is best to use either, but not both."
)


class _NoBootstrapServer(Misused):
    """The only complaint that Apache's script prints without a heading."""


def run(given: GivenOptions) -> int:
    actions = given.one_of(_ACTIONS)
    if len(actions) != 1:
        raise Misused("Command must include exactly one action: --list, --describe, --create, --alter or --delete")
    _check(given, actions[0])
    with connected(given, _CALLS[actions[0]]) as session:
        _RUN[actions[0]](session, given)
    return 0


def failed(error: LogctlError) -> int:
    if isinstance(error, _NoBootstrapServer):
        print(error.message, file=sys.stderr)
        return 1
    print(f"Error while executing topic command : {sentence(error)}")
    log_failure(error, "org.apache.kafka.tools.TopicCommand")
    return 1


def _check(given: GivenOptions, action: str) -> None:
    """What goes with what. Raises Misused."""
    if "bootstrap-server" not in given:
        raise _NoBootstrapServer("--bootstrap-server must be specified", with_options=False)
    if action in ("create", "delete", "alter"):
        given.need("topic")
    if action == "alter":
        if "config" in given:
            raise Misused(
                'Option combination "[[bootstrap-server], [config]]" can\'t be used with option "[alter]" (To alter '
                "topic configurations, the kafka-configs tool can be used.)"
            )
        given.need("partitions")
    for option, others in _EXCLUDED.items():
        given.refuse(option, others)
    if action == "create":
        given.refuse("partitions", ("replica-assignment",))
    given.only_with((*_FILTERS, "topics-with-overrides", "topic-id"), "describe")
    given.only_with(("exclude-internal",), "describe", "list")
    given.refuse("topics-with-overrides", _FILTERS)
    if "topic-id" in given and "topic" in given:
        given.warnings.append("--topic has no effect with --topic-id")


_EXCLUDED: Final = {
    "list": ("partitions", "replication-factor", "config", "replica-assignment", "if-exists", "if-not-exists"),
    "describe": ("partitions", "replication-factor", "config", "replica-assignment", "if-not-exists"),
    "delete": ("partitions", "replication-factor", "config", "replica-assignment", "if-not-exists"),
    "alter": ("replication-factor", "if-not-exists"),
    "create": ("if-exists", *_FILTERS, "topics-with-overrides", "exclude-internal"),
    "replication-factor": ("replica-assignment",),
}


def _create(session: Session, given: GivenOptions) -> None:
    name = given.text("topic") or ""
    if "." in name or "_" in name:
        print(_COLLISION)
    _refuse_illegal(name)
    arguments = {
        "topics": [name],
        "partitions": _above_zero("partitions", given.number("partitions")),
        "replication_factor": _above_zero("replication factor", given.number("replication-factor")),
        "config": _settings(given.texts("config")),
        "replica_assignment": _assignment(given),
        "if_not_exists": "if-not-exists" in given,
    }
    there = topic_exists(session, name)
    if there and "if-not-exists" not in given:
        raise ScriptFailure(f"Topic '{name}' already exists.", "org.apache.kafka.common.errors.TopicExistsException")
    if not there:
        change(session, "topic create", arguments)
        print(f"Created topic {name}.")


def _refuse_illegal(name: str) -> None:
    """Raises ScriptFailure."""
    if legal(name):
        return
    reason = f"'{name}' contains one or more characters other than ASCII alphanumerics, '.', '_' and '-'"
    if len(name) > 249:
        reason = f"the length of '{name}' is longer than the max allowed length 249"
    elif name in (".", ".."):
        reason = f"'{name}' is not allowed"
    message = f"Topic name is invalid: {reason}"
    if not name:
        message = "The given topic name '' cannot be represented in a request."
    raise ScriptFailure(message, "org.apache.kafka.common.errors.InvalidTopicException")


def _above_zero(what: str, count: int | None) -> int | None:
    if count is not None and count < 1:
        raise ScriptFailure(f"The {what} must be greater than 0")
    return count


def _settings(texts: list[str]) -> dict[str, str]:
    found = {}
    for text in texts:
        name, equals, value = text.partition("=")
        if not equals or "=" in value:
            raise ScriptFailure(
                'requirement failed: Invalid topic config: all configs to be added must be in the format "key=val".'
            )
        found[name.strip()] = value.strip()
    return found


def _alter(session: Session, given: GivenOptions) -> None:
    wanted = given.number("partitions")
    for topic in _chosen(session, given).topics:
        there = len(topic.partitions)
        if wanted == there:
            message = f"Topic already has {there} partition(s)."
        elif wanted is not None and wanted < there:
            message = f"The topic {topic.name} currently has {there} partition(s); {wanted} would not be an increase."
        else:
            placed = _assignment(given)
            growth = {"partitions": wanted, "replica_assignment": _only_new(placed, there), "start_groups": "none"}
            change(session, "topic alter", {"topic": topic.name, **growth})
            continue
        raise ScriptFailure(message, "org.apache.kafka.common.errors.InvalidPartitionsException")


def _assignment(given: GivenOptions) -> str | None:
    text = given.text("replica-assignment")
    return text and text.rstrip(",")


def _only_new(assignment: str | None, there: int) -> str | None:
    """Apache's option lists all partitions, those that exist too."""
    if assignment is not None and assignment.count(",") < there:
        raise ScriptFailure(
            f"--replica-assignment must list the replicas of the {there} existing partition(s), then of the new ones"
        )
    return None if assignment is None else ",".join(assignment.split(",")[there:])


def _delete(session: Session, given: GivenOptions) -> None:
    names = [topic.name for topic in _chosen(session, given).topics]
    if names:
        change(session, "topic delete", {"topics": names, "internal": True})


def _list(session: Session, given: GivenOptions) -> None:
    print("\n".join(topic.name for topic in _chosen(session, given, missing_ok=True).topics))


def _selection(given: GivenOptions, *, missing_ok: bool) -> TopicSelection:
    """A name, or expressions that are joined by commas. Raises ScriptFailure."""
    from logctl.admin.topics.topics import TopicSelection

    wanted = given.text("topic")
    internal = "exclude-internal" not in given
    if wanted is not None and legal(wanted):
        return TopicSelection((wanted,), internal=internal, missing_ok=missing_ok)
    expression = None if wanted is None else topic_pattern(wanted).pattern
    return TopicSelection((), expression, internal, missing_ok=missing_ok, team_topics=True)


def _chosen(session: Session, given: GivenOptions, *, missing_ok: bool = False) -> FoundTopics:
    """The topics that --topic names. Raises ScriptFailure where there are none, unless that is accepted."""
    from logctl.admin.topics.topics import list_topics

    found = list_topics(session.cluster, _selection(given, missing_ok=True), session.deadline)
    if not (found.topics or missing_ok or "if-exists" in given):
        raise _missing(given)
    return found


def _missing(given: GivenOptions) -> ScriptFailure:
    return ScriptFailure(f"Topic '{given.text('topic')}' does not exist as expected")


def _describe(session: Session, given: GivenOptions) -> None:
    from logctl.admin.topics.topics import describe_topics

    selection = _selection(given, missing_ok=True)
    topic_id = given.text("topic-id")
    if topic_id is not None:
        selection = selection._replace(names=(), regex=None, topic_id=_checked_id(topic_id))
    found = describe_topics(session.cluster, selection, session.deadline)
    if not found.topics and "if-exists" not in given:
        if topic_id is not None:
            raise ScriptFailure(f"TopicId '{topic_id}' does not exist as expected")
        if "topic" in given:
            raise _missing(given)
    only_overridden = "topics-with-overrides" in given
    filters = [fault for option, fault in _FILTERS.items() if option in given]
    for topic in found.topics:
        if not filters and (topic.configs or not only_overridden):
            print(_topic_line(topic, found))
        if not only_overridden:
            for partition in topic.partitions:
                if not filters or _is_meant(topic, partition, found, filters):
                    print(_partition_line(topic.name, partition, found, by_id=topic_id is not None))


def _checked_id(text: str) -> str:
    try:
        size = len(base64.urlsafe_b64decode(text + "=" * (-len(text) % 4)))
    except ValueError:
        size = 0
    if size != 16:
        raise ScriptFailure(
            f"Input string `{text}` decoded as {size} bytes, which is not equal to the expected 16 bytes of a "
            "base64-encoded UUID"
        )
    return text


def _topic_line(topic: Topic, found: FoundTopics) -> str:

    settings = ",".join(f"{name}={value}" for name, value in (topic.configs or {}).items())
    return (
        f"Topic: {topic.name}\tTopicId: {topic.id_text}\tPartitionCount: {len(topic.partitions)}\t"
        f"ReplicationFactor: {_first_replica_count(topic, found)}\tConfigs: {settings}"
    )


def _is_meant(topic: Topic, partition: Partition, found: FoundTopics, filters: list[str]) -> bool:
    from logctl.admin.partitions.partitions import FILTERS, STILL, ObservedPartition

    move = (found.moving or {}).get((topic.name, partition.number), STILL)
    seen = ObservedPartition(partition, move, found.min_isr.get(topic.name), found.live)
    return any(FILTERS[one](seen) for one in filters)


def _partition_line(topic: str, partition: Partition, found: FoundTopics, *, by_id: bool) -> str:
    def brokers(ids: Any) -> str:
        return ",".join(map(str, ids))

    leader = "none" if partition.leader is None else partition.leader
    line = (
        f"\tTopic: {topic}\tPartition: {partition.number}\tLeader: {leader}\t"
        f"Replicas: {brokers(partition.replicas)}\tIsr: {brokers(partition.isr)}"
    )
    move = (found.moving or {}).get((topic, partition.number))
    if move is not None:
        line += f"\tAdding Replicas: {brokers(move.adding)}\tRemoving Replicas: {brokers(move.removing)}"
    for title, eligible in (("Elr", partition.elr), ("LastKnownElr", partition.last_known_elr)):
        line += f"\t{title}: {'N/A' if by_id or eligible is None else brokers(eligible)}"
    return line


_CALLS: Final = {
    "create": "createTopics", "list": "listTopics", "alter": "listTopics", "describe": "listTopics",
    "delete": "listTopics",
}  # fmt: skip
_RUN: Final = {"create": _create, "list": _list, "alter": _alter, "describe": _describe, "delete": _delete}


def _first_replica_count(topic: Topic, described: FoundTopics) -> int:
    """Return what kafka-topics prints as the replication factor: the replicas of partition 0 before its move."""
    from logctl.admin.partitions.partitions import STILL, settled_replicas

    move = (described.moving or {}).get((topic.name, 0), STILL)
    return len(settled_replicas(topic.partitions[0], move)) if topic.partitions else 0
