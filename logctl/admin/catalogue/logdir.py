"""Show the log directories of brokers, and move replicas between them."""

from __future__ import annotations

import posixpath
from collections.abc import Sequence
from typing import TYPE_CHECKING, Annotated

from logctl.admin.catalogue.logdir_facts import LOG_DIRS_FACT, VOLUMES_FACT
from logctl.admin.catalogue.move_arguments import Allow, Places
from logctl.admin.catalogue.read_registry import Repeat, RowsFact, read
from logctl.admin.catalogue.topic_arguments import MatchingTopics
from logctl.admin.changes.arguments import Argument
from logctl.admin.changes.registry import change
from logctl.admin.changes.risk import Risk
from logctl.admin.listings.listing import View
from logctl.admin.topics.logdir_listing import DESCRIBED, LISTED, HeldReplica, held, place
from logctl.common.errors import LogctlError, UsageError

if TYPE_CHECKING:
    from logctl.admin.changes.operation import Operation, Unresolved
    from logctl.admin.contexts.session import Session
    from logctl.client.admin.log_dirs import Directories

Brokers = Annotated[tuple[int, ...], Argument("Show only the log directories of this broker.", "ID")]
BrokerList = Annotated[
    str | None, Argument("Select these brokers: comma-separated ids, as in kafka-log-dirs.", hidden=True)
]


# -- reads -------------------------------------------------------------------------------------------------------------


@read(LISTED, watch=Repeat(), fact=[LOG_DIRS_FACT, VOLUMES_FACT])
def list_(session: Session, *, broker: Brokers = (), broker_list: BrokerList = None) -> View:
    """List each broker's log directories, with the usage of their volumes and when these will be full.

    The forecast assumes that the past rate of writes goes on, and applies each topic's retention. Notes name the topics
    that it leaves out, such as compacted and tiered topics.

    Details:
    Unreachable brokers and failed directories are reported, and the other directories are still listed.
    """
    from logctl.admin.health.disk_forecast.listing import log_dirs_view

    return log_dirs_view(session, _brokers(broker, broker_list))


@read(DESCRIBED, example="--topic orders --sort -size", watch=Repeat(), fact=RowsFact("replicas", HeldReplica))
def describe(
    session: Session,
    *,
    broker: Brokers = (),
    topic: Annotated[
        tuple[str, ...], Argument("List only replicas of this topic: a name or a shell pattern.", "TOPIC")
    ] = (),
    broker_list: BrokerList = None,
    topic_list: Annotated[
        str | None, Argument("Select these topics: comma-separated names, as in kafka-log-dirs.", hidden=True)
    ] = None,
    describe: Annotated[
        bool, Argument("Accepted for compatibility with kafka-log-dirs; has no effect.", hidden=True)
    ] = False,
) -> View:
    """List the replicas in log directories with size and offset lag, including future replicas.

    Replaces kafka-log-dirs --describe.
    """
    topics = [*topic, *(name for name in (topic_list or "").split(",") if name)]
    found, failures = _replicas(session, _brokers(broker, broker_list), topics)
    items = [held(one, replica) for one, replica in sorted(found.replicas(), key=place)]
    return DESCRIBED.view(items, {**failures, **found.failures}, cluster_id=found.cluster_id)


def _brokers(brokers: Sequence[int], listed: str | None) -> list[int]:
    try:
        return [*brokers, *(int(one) for one in (listed or "").split(",") if one.strip())]
    except ValueError:
        raise UsageError(f"--broker-list {listed}: expected comma-separated broker ids") from None


def _replicas(session: Session, brokers: list[int], topics: list[str]) -> tuple[Directories, dict[str, LogctlError]]:
    from logctl.admin.topics.topics import TopicSelection, list_topics
    from logctl.client.admin.log_dirs import describe_log_dirs

    if not topics:
        return describe_log_dirs(session.cluster, session.deadline, brokers), {}
    chosen = list_topics(session.cluster, TopicSelection(tuple(topics)), session.deadline)
    wanted = {one.name: [partition.number for partition in one.partitions] for one in chosen.topics}
    return describe_log_dirs(session.cluster, session.deadline, brokers, wanted), chosen.failures


# -- changes -----------------------------------------------------------------------------------------------------------


@change(
    actions="replica-dir.move",
    risk=Risk.DISRUPTIVE,
    example={"partitions": ["orders:0"], "broker": 1, "to": "/data/2", "throttle": "50MiB"},
    restricted_by=(("partitions", "matching"),),
)
def move(
    partitions: Places = (),
    *,
    matching: MatchingTopics = (),
    broker: Annotated[int, Argument("Id of the broker that holds the replicas to move.", "BROKER")],
    to: Annotated[str | None, Argument("The log directory to move the replicas to.", "PATH")] = None,
    throttle: Annotated[
        str | None, Argument("Throttle copying between log directories, in bytes per second, such as 50MiB.", "RATE")
    ] = None,
    allow: Allow = (),
) -> Operation | Unresolved:
    """Move replicas to another log directory of their broker, or balance the broker's directories.

    If no partition is named, the directories in cordoned.log.dirs are emptied, and the broker's replicas are spread
    evenly by size over the other directories.
    """
    from logctl.admin.moves.limits import parse_rate
    from logctl.admin.moves.log_dir_moves import MoveBetweenLogDirs
    from logctl.admin.partitions.partitions import parse_places
    from logctl.admin.topics.matching import for_topic_partitions

    rate = None if throttle is None else parse_rate(throttle)
    path = to and posixpath.normpath(to)
    return for_topic_partitions(
        partitions,
        matching,
        lambda words: MoveBetweenLogDirs(broker, parse_places(words), path, rate, allow),
        is_optional=True,
    )
