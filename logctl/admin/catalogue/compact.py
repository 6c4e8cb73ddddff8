"""Show the compaction state of topics, and compact them on demand."""

from __future__ import annotations

from collections.abc import Sequence
from functools import partial
from typing import TYPE_CHECKING, Annotated, Literal, NoReturn

from logctl.admin.catalogue.read_registry import Repeat, RowsFact, read
from logctl.admin.catalogue.topic_arguments import MatchingTopics
from logctl.admin.changes.arguments import Argument
from logctl.admin.changes.registry import change
from logctl.admin.changes.risk import Risk
from logctl.admin.compaction.listing import (
    ABSENT,
    LISTED,
    ListedCompaction,
    by_topic,
    compaction_row,
    is_settled,
    only_sizes,
)
from logctl.admin.listings.listing import View
from logctl.common.errors import UsageError

if TYPE_CHECKING:
    from logctl.admin.changes.operation import Operation, Unresolved
    from logctl.admin.contexts.session import Session

Topics = Annotated[tuple[str, ...], Argument("The names of the compacted topics.", "TOPIC", also=("--topic",))]
TopicsOrPartitions = Annotated[
    tuple[str, ...],
    Argument("The compacted topics, or some of their partitions: prices:0,1.", "TOPIC", also=("--topic",)),
]
CompactedTopics = Annotated[
    tuple[str, ...],
    Argument("Topic names, shell patterns, or partitions (prices:0,1). Default: all compacted topics.", "TOPIC"),
]
Partitions = Annotated[bool, Argument("Show a row for each partition on a terminal too, as all other output does.")]
Replicas = Annotated[bool, Argument("Also list follower replicas, which are compacted independently of the leader.")]


# -- reads -------------------------------------------------------------------------------------------------------------


@read(
    LISTED,
    example="prices --partitions --watch 2",
    watch=Repeat(),
    fact=RowsFact("compactions", ListedCompaction),
)
def status(
    session: Session, topics: CompactedTopics = (), *, partitions: Partitions = False, replicas: Replicas = False
) -> View:
    """Show the dirty ratio of compacted topics, what delays their compaction, and log cleaner failures.

    Only logctl nodes report all of these. For other clusters, only sizes and settings are shown. A follower that
    is down or out of sync is always listed.
    """
    return _status(session, topics, partitions, replicas)


@read(LISTED, example="prices", watch=Repeat(is_settled, "1s"))
def watch(
    session: Session, topics: CompactedTopics = (), *, partitions: Partitions = False, replicas: Replicas = False
) -> View:
    """Show the compaction state every second until no compaction is running, triggered or due.

    Only logctl nodes report when compaction has finished. On other clusters, stop the command with Ctrl-C.
    """
    return _status(session, topics, partitions, replicas)


def _status(session: Session, topics: Sequence[str], partitions: bool, replicas: bool) -> View:
    from logctl.admin.compaction.compaction import compaction_status
    from logctl.admin.partitions.partitions import parse_places, select_places

    named = parse_places(topics)
    found = compaction_status(session.cluster, tuple(named), session.deadline)
    shown = [one for one in found.replicas if replicas or one.is_leader or one.failure or one.state in ABSENT]
    if any(named.values()):
        chosen = set(select_places(named, {*session.cluster.leaders, *(one.place for one in shown)}))
        shown = [one for one in shown if one.place in chosen]
    items = list(map(compaction_row, shown))
    view = LISTED.view(items, found.failures, cluster_id=session.cluster.cluster_id)
    view = view if found.is_exact else only_sizes(view)
    leaders = {place: leader.node_id for place, leader in session.cluster.leaders.items()}
    is_by_partition = partitions or replicas or any(named.values())
    return view if is_by_partition else view._replace(overview=partial(by_topic, leaders=leaders))


# -- changes -----------------------------------------------------------------------------------------------------------


@change(
    actions="compaction.trigger compaction.hurry",
    risk=Risk.DISRUPTIVE,
    example={"topics": ["prices"], "wait": True},
    restricted_by=("partition",),
)
def trigger(
    topics: TopicsOrPartitions = (),
    *,
    matching: MatchingTopics = (),
    partition: Annotated[tuple[str, ...], Argument("Compact only this partition.", "NUMBER", aliases=("-p",))] = (),
    wait: Annotated[bool, Argument("Wait until compaction has finished.")] = False,
    close_segments: Annotated[
        bool, Argument("Also compact the newest records of partitions that get no writes. logctl nodes always do.")
    ] = False,
) -> Operation | Unresolved:
    """Compact topics now, whatever their dirty ratio.

    A logctl node compacts on request. On other clusters, the command changes the topics' min.cleanable.dirty.ratio and
    segment.ms, waits for the log cleaner, and restores both settings; the active segment is compacted only if new
    records arrive meanwhile, or with --close-segments.

    Details:
    --close-segments commits an empty transaction, whose marker takes one offset in each partition. --timeout is the
    longest time without progress.

    Replicas that are down or out of sync are named, with exit code 4. A command that waits also names the replicas in
    which superseded records remain, or in which min.compaction.lag.ms or an open transaction holds records back. The
    exit code is then 4, or 1 if nothing was removed.
    """
    from logctl.admin.compaction.compaction import CompactNow
    from logctl.admin.partitions.partitions import common_partitions, parse_partition_numbers
    from logctl.admin.topics.matching import COMPACTED, for_topics

    numbers = [number for word in partition for number in parse_partition_numbers(word, f"--partition {word}")]
    names, chosen = common_partitions(topics, numbers)
    if matching and chosen and not numbers:
        raise UsageError("TOPIC:PARTITION cannot be combined with --matching", "use --partition for all the topics")
    return for_topics(
        tuple(names), matching, lambda found: CompactNow(found, chosen or (), wait, close_segments), only=COMPACTED
    )


@change(
    actions="compaction.tombstones compaction.prove",
    risk=Risk.DESTRUCTIVE,
    example={"topic": "profiles", "key": "env:CUSTOMER"},
    replaced_by="playbook run erase-key",
)
def erase_key(
    topic: Annotated[str, Argument("The compacted topic.", "TOPIC")],
    *,
    key: Annotated[
        str, Argument("Source of the key: env:NAME or file:PATH; never the key itself.", "PLACE", takes_secret=True)
    ],
    key_format: Annotated[
        Literal["text", "hex", "short", "int", "long", "schema"], Argument("How the key is given.")
    ] = "text",
    if_exists: Annotated[bool, Argument("Accept a key of which the topic has no record.")] = False,
) -> Unresolved:
    """Erase the values of a key from every replica of a compacted topic. This is the step of the playbook erase-key."""
    from logctl.admin.compaction.erase_key import EraseKey
    from logctl.admin.topics.service_topics import is_service_state
    from logctl.security.secret_sources import is_reference, resolve_nonempty
    from logctl.security.secrets import Secret

    def refuse(*_: object) -> NoReturn:
        raise UsageError("the key must come from env:NAME or file:PATH, so that no history or journal keeps it")

    if topic.startswith("__") or is_service_state(topic):
        raise UsageError(
            f"topic {topic} holds the state of the brokers or of a service, which a tombstone would damage",
            "delete the group, schema or other resource with its own command",
        )
    given: object = key
    if not isinstance(given, Secret):
        given = resolve_nonempty(key, "the key", refuse) if is_reference(key) else refuse()
    return EraseKey(topic, given, key_format, if_exists)


@change(actions="config.change", example={"topics": ["prices"]}, restricted_by=(("topics", "matching"),))
def restore(topics: Topics = (), *, matching: MatchingTopics = ()) -> Operation | Unresolved:
    """Restore the topic settings that an interrupted `logctl compact trigger` left changed.

    Only needed on clusters that do not run logctl nodes. The original values come from this machine's journal
    or the shared journal; without them, a named topic gets the brokers' defaults. Settings that have been changed
    again since then are kept.
    """
    from logctl.admin.compaction.cleaner_settings import RestoreCleaning
    from logctl.admin.topics.matching import for_topics
    from logctl.client.names import refuse_partitions

    refuse_partitions(topics)
    return for_topics(topics, matching, RestoreCleaning, is_optional=True, takes_patterns=True)
