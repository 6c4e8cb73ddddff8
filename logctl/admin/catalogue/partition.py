"""List partitions and their faults, and elect leaders."""

from __future__ import annotations

from functools import partial
from typing import TYPE_CHECKING, Annotated, TypedDict

from logctl.admin.catalogue.move_arguments import (
    Places,
)
from logctl.admin.catalogue.read_registry import Repeat, RowsFact, SnapshotFact, read
from logctl.admin.catalogue.topic_arguments import ExcludeInternal, MatchingTopics
from logctl.admin.changes.arguments import Argument
from logctl.admin.changes.registry import change
from logctl.admin.changes.risk import Risk
from logctl.admin.listings.listing import View
from logctl.admin.topics.partition_listing import LISTED, USAGE_COLUMNS, ListedPartition, is_meant, items_of
from logctl.common.advice import Command
from logctl.common.errors import UsageError

if TYPE_CHECKING:
    from logctl.admin.changes.operation import Operation, Unresolved
    from logctl.admin.contexts.session import Session
    from logctl.admin.nodes.cluster_view import ClusterView


# -- reads -------------------------------------------------------------------------------------------------------------


class PartitionFacts(TypedDict):
    topic: str
    number: int
    leader: Annotated[int | None, "broker id of the leader; null if the partition has no leader"]
    replicas: Annotated[list[int], "broker ids of the replicas, the preferred leader first"]
    isr: Annotated[list[int], "broker ids of the in-sync replicas"]


def _partition_facts(view: ClusterView) -> list[PartitionFacts]:
    return [
        {
            "topic": name,
            "number": one.number,
            "leader": one.leader,
            "replicas": list(one.replicas),
            "isr": list(one.isr),
        }
        for name, topic in sorted(view.topics.items())
        for one in topic.partitions
    ]


class IsrFacts(TypedDict):
    topic: str
    number: int
    in_sync: Annotated[int, "number of in-sync replicas; 0 without a leader"]
    min_isr: Annotated[int | None, "min.insync.replicas of the topic; null if it is not reported"]


def _isr_facts(row: ListedPartition) -> IsrFacts:
    in_sync = 0 if row["leader"] is None else len(row["isr"])
    return {"topic": row["topic"], "number": row["partition"], "in_sync": in_sync, "min_isr": row["min_isr"]}


@read(
    LISTED,
    example="--under-replicated --offline\norders --sort -in",
    watch=Repeat(),
    fact=[
        SnapshotFact("partitions", PartitionFacts, ("topics",), _partition_facts),
        RowsFact("isrs", IsrFacts, _isr_facts, arguments={"usage": False}),
    ],
)
def list_(
    session: Session,
    partitions: Places = (),
    *,
    topic: Annotated[tuple[str, ...], Argument("List only partitions of this topic.", "TOPIC")] = (),
    under_replicated: Annotated[bool, Argument("List only partitions with a replica that is out of sync.")] = False,
    offline: Annotated[bool, Argument("List only partitions without a running leader.")] = False,
    under_min_isr: Annotated[
        bool, Argument("List only partitions with an ISR smaller than min.insync.replicas.")
    ] = False,
    at_min_isr: Annotated[
        bool, Argument("List only partitions with an ISR size equal to min.insync.replicas.")
    ] = False,
    no_preferred_leader: Annotated[bool, Argument("List only partitions not led by their preferred replica.")] = False,
    leader: Annotated[int | None, Argument("List only partitions that this broker leads.", "BROKER")] = None,
    exclude_internal: ExcludeInternal = False,
    usage: Annotated[
        bool | None,
        Argument(
            "Show each partition's size and write rate. Default: unless faults are selected; in a table, only on a "
            "terminal and with headers.",
            option="--usage/--no-usage",
        ),
    ] = None,
    since: Annotated[str | None, Argument("Show the mean write rates since this time. Default: 1h.", "TIME")] = None,
) -> View:
    """List partitions with their leaders, replicas, sizes, write rates and faults.

    With several fault filters, a partition is listed if it matches any of them. Topics may be shell patterns
    ('order*'). Replaces kafka-topics --describe with its filters.

    Details:
    SIZE is the log on the leader's disk. The rates come from the records' timestamps, so records with old timestamps
    do not count.
    """
    from logctl.admin.catalogue.topic_traffic import period_ms_since, with_partition_usage
    from logctl.admin.partitions.dashed_names import partition_words
    from logctl.admin.partitions.partitions import parse_places
    from logctl.admin.topics.topics import TopicSelection, list_partitions

    if since is not None and usage is False:
        raise UsageError("--since cannot be combined with --no-usage")
    period_ms = period_ms_since(since or "1h")
    meant = parse_places([*partition_words(session, partitions), *topic])
    selection = TopicSelection(tuple(meant), internal=not exclude_internal)
    flags = {
        "under-replicated": under_replicated,
        "offline": offline,
        "under-min-isr": under_min_isr,
        "at-min-isr": at_min_isr,
        "no-preferred-leader": no_preferred_leader,
    }
    wanted = {name for name, given in flags.items() if given}
    found = list_partitions(session.cluster, selection, session.deadline)
    every = list(items_of(found))
    if wanted - {"offline"} and every and not any(item["replicas"] for item in every):
        session.front_end.warn("this cluster does not report replicas, so their faults are unknown")
    items = [
        item
        for item in every
        if is_meant(item, meant)
        and (not wanted or not wanted.isdisjoint(item["faults"]))
        and (leader is None or item["leader"] == leader)
    ]
    view = LISTED.view(items, found.failures, cluster_id=found.cluster_id)
    is_asked_for = bool(usage or since)
    measured = partial(with_partition_usage, session, period_ms, is_asked_for)
    if is_asked_for or (usage is None and session.shows_details and not wanted):
        return measured(view)
    view = view._replace(related=lambda: (Command("partition list --usage").line, USAGE_COLUMNS))
    # A table in a pipe gets the columns when an option names one of them.
    return view._replace(overview=measured) if usage is None and not session.shows_details else view


# -- changes -----------------------------------------------------------------------------------------------------------


@change(actions="partition.elect", risk=Risk.DESTRUCTIVE, example={"preferred": True, "everywhere": True})
def elect(
    partitions: Places = (),
    *,
    matching: MatchingTopics = (),
    preferred: Annotated[bool, Argument("Elect each partition's preferred (first) replica, if it is in sync.")] = False,
    unclean: Annotated[
        bool, Argument("Elect an out-of-sync replica for partitions without a leader: RECORDS ARE LOST.")
    ] = False,
    everywhere: Annotated[
        bool,
        Argument("Elect leaders for all partitions of the cluster.", option="--all", also=("--all-topic-partitions",)),
    ] = False,
    path_to_json_file: Annotated[
        str | None, Argument("Read the partitions from this JSON file, as kafka-leader-election does.", "FILE")
    ] = None,
) -> Operation | Unresolved:
    """Run a preferred or unclean leader election for partitions.

    An unclean election can lose acknowledged records, so it needs confirmation or -y. logctl's nodes elect the longest
    running replica, and the preview gives the offset at which its log ends. Replaces kafka-leader-election.
    """
    from logctl.admin.partitions.elections import Elect, ElectionType, read_places
    from logctl.admin.partitions.partitions import parse_places
    from logctl.admin.topics.matching import for_topic_partitions
    from logctl.common.files.text import read_document_text, source_name

    if preferred == unclean:
        raise UsageError("choose one election type: --preferred or --unclean")
    if (bool(partitions or matching), everywhere, path_to_json_file is not None).count(True) != 1:
        raise UsageError(
            "select the partitions with one of TOPIC[:PARTITION], --matching, --all or --path-to-json-file"
        )
    kind = ElectionType.PREFERRED if preferred else ElectionType.UNCLEAN
    if path_to_json_file is not None:
        text = read_document_text(path_to_json_file, "--path-to-json-file")
        return Elect(kind, read_places(text, source_name(path_to_json_file)))
    return for_topic_partitions(
        partitions,
        matching,
        lambda words: Elect(kind, None if everywhere else parse_places(words)),
        is_optional=everywhere,
        is_strict=not preferred,
    )


@change(actions="replicas.move partition.elect", risk=Risk.DISRUPTIVE, example={"partitions": ["orders:0"], "to": 2})
def transfer_leader(
    partitions: Places = (),
    *,
    matching: MatchingTopics = (),
    to: Annotated[
        int, Argument("Id of the broker that becomes the leader; the broker must have an in-sync replica.", "BROKER")
    ],
) -> Operation | Unresolved:
    """Make a broker the preferred leader of partitions, and elect it. Nothing is copied."""
    from logctl.admin.moves.leader_transfer import TransferLeader
    from logctl.admin.partitions.partitions import parse_places
    from logctl.admin.topics.matching import for_topic_partitions

    return for_topic_partitions(partitions, matching, lambda words: TransferLeader(parse_places(words), to))
