"""List partitions and their faults, and elect leaders."""

from __future__ import annotations

from typing import TYPE_CHECKING, Annotated, Literal, TypedDict

from logctl.admin.catalogue.move_arguments import (
    PER_BROKER,
    Allow,
    Batch,
    PerBroker,
    Pinned,
    Places,
    ReplicaList,
    ThrottleOrDefault,
    Tolerance,
)
from logctl.admin.catalogue.read_registry import Poll, Repeat, RowsFact, SnapshotFact, read
from logctl.admin.catalogue.topic_arguments import ExcludeInternal, MatchingTopics
from logctl.admin.changes.arguments import Argument
from logctl.admin.changes.registry import change
from logctl.admin.changes.risk import Risk
from logctl.admin.listings.listing import View
from logctl.admin.moves import move_listing
from logctl.admin.topics.partition_listing import LISTED, ListedPartition, is_meant, items_of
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
    example="--under-replicated --offline",
    watch=Repeat(),
    fact=[
        SnapshotFact("partitions", PartitionFacts, ("topics",), _partition_facts),
        RowsFact("isrs", IsrFacts, _isr_facts),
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
) -> View:
    """List partitions with their leaders, replicas and faults.

    With several fault filters, a partition is listed if it matches any of them. Topics may be shell patterns
    ('order*'). Replaces kafka-topics --describe with its filters.
    """
    from logctl.admin.partitions.dashed_names import partition_words
    from logctl.admin.partitions.partitions import parse_places
    from logctl.admin.topics.topics import TopicSelection, list_partitions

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
    return LISTED.view(items, found.failures, cluster_id=found.cluster_id)


@read(
    move_listing.LISTED,
    example="--watch 5s",
    watch=Repeat(),
    replaced_by="reassign status",
    fact=RowsFact("moves", move_listing.ListedMove),
)
def moves(session: Session) -> Poll:
    """List the partitions that are being reassigned, with the bytes copied; --watch adds rate and time left."""
    from logctl.admin.moves.monitor import MoveMonitor

    monitor = MoveMonitor()

    def look(now: Session) -> View:
        found = monitor.look(now.cluster, now.deadline)
        items = [move_listing.move_row(one) for one in found.moves]
        return move_listing.LISTED.view(items, cluster_id=now.cluster.cluster_id)

    return look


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


@change(
    actions="replicas.move",
    risk=Risk.DISRUPTIVE,
    example={"partitions": ["orders:0"], "to": "2,3,1", "throttle": "50MiB"},
    replaced_by="reassign move",
)
def move(
    partitions: Places = (),
    *,
    to: ReplicaList = None,
    throttle: ThrottleOrDefault = None,
    per_broker: PerBroker = PER_BROKER,
    batch: Batch = None,
    allow: Allow = (),
    reassignment_json_file: Annotated[
        str | None, Argument("Read the new replicas from this JSON file, as kafka-reassign-partitions does.", "FILE")
    ] = None,
) -> Operation | Unresolved:
    """Move partitions to the brokers that you name, and wait until the new replicas are in sync.

    With several partitions, the preferred leader rotates through the named brokers. Replicas move in waves, with the
    throttle and safety checks of `logctl reassign execute`. After Ctrl-C, repeat the command or run
    `logctl audit resume` to move the rest and remove the throttles. Replaces kafka-reassign-partitions --execute.
    """
    from logctl.admin.moves.continuation import ContinuableMoves
    from logctl.admin.moves.limits import pace_or_default
    from logctl.admin.moves.move_partitions import MovePartitions, move_to_brokers
    from logctl.admin.moves.reassignment_files import read_reassignment

    pace = pace_or_default(throttle, batch, per_broker, allow)
    if reassignment_json_file is None:
        return move_to_brokers(partitions, to, pace)
    if partitions or to is not None:
        raise UsageError("--reassignment-json-file cannot be combined with partition names or --to")
    return ContinuableMoves(MovePartitions({}, listed=read_reassignment(reassignment_json_file), pace=pace))


@change(
    actions="replicas.move",
    risk=Risk.DISRUPTIVE,
    example={"throttle": "50MiB", "batch": 20},
    replaced_by="reassign execute --balance bytes [--pin TOPIC]",
)
def balance(
    *,
    by: Annotated[
        Literal["bytes", "replicas"], Argument("Balance the brokers by bytes or by replica count.")
    ] = "bytes",
    tolerance: Tolerance = 5,
    exclude: Pinned = (),
    throttle: ThrottleOrDefault = None,
    per_broker: PerBroker = PER_BROKER,
    batch: Batch = None,
    allow: Allow = (),
) -> Operation:
    """Balance replicas across the brokers, copying as few bytes as possible.

    --dry-run shows each broker's load before and after, the bytes to copy, and the minimum that any plan would copy.
    Replicas in different racks stay in different racks. Replicas move in waves, with the throttle and safety checks of
    `logctl reassign execute`. After Ctrl-C the cluster finishes the current wave; repeat the command or run
    `logctl audit resume` to move the rest and remove the throttles.
    """
    from logctl.admin.moves.continuation import ContinuableMoves
    from logctl.admin.moves.goals import MoveGoal
    from logctl.admin.moves.limits import pace_or_default
    from logctl.admin.moves.reassign import Reassign

    goal = MoveGoal(by, tolerance_percent=tolerance, pinned=exclude)
    return ContinuableMoves(Reassign(goal, pace_or_default(throttle, batch, per_broker, allow)))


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


@change(
    actions="move.cancel", risk=Risk.DISRUPTIVE, example={"partitions": ["orders:0"]}, replaced_by="reassign cancel"
)
def cancel_move(
    partitions: Places = (),
    *,
    everywhere: Annotated[bool, Argument("Cancel all running reassignments.", option="--all")] = False,
    allow: Allow = (),
) -> Operation | Unresolved:
    """Cancel running reassignments: the partitions keep the replicas that they had before.

    Replaces kafka-reassign-partitions --cancel.
    """
    from logctl.admin.moves.cancel import CancelMoves
    from logctl.admin.partitions.dashed_names import for_partitions
    from logctl.admin.partitions.partitions import parse_places

    if bool(partitions) == everywhere:
        raise UsageError("select the reassignments to cancel with either TOPIC[:PARTITION] or --all")
    return for_partitions(partitions, lambda words: CancelMoves(None if everywhere else parse_places(words), allow))


@change(actions="config.change", risk=Risk.SAFE, example={}, replaced_by="reassign throttle clear --all")
def unthrottle() -> Unresolved:
    """Remove all replication throttles from brokers and topics.

    Use this after an interrupted reassignment. A running reassignment continues unthrottled.
    """
    from logctl.admin.moves.throttle_changes import RemoveThrottles

    return RemoveThrottles()
