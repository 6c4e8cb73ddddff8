"""Changes of partitions."""

from __future__ import annotations

from typing import TYPE_CHECKING, Annotated, Literal

from logctl.admin.catalogue.move_arguments import (
    Allow,
    Batch,
    Pinned,
    Places,
    Throttle,
    Tolerance,
)
from logctl.admin.changes.arguments import Argument
from logctl.admin.changes.registry import change
from logctl.admin.changes.risk import Risk
from logctl.errors import UsageError

if TYPE_CHECKING:
    from logctl.admin.changes.operation import Operation, Unresolved


@change(risk=Risk.DESTRUCTIVE, example={"preferred": True, "everywhere": True})
def elect(
    partitions: Places = (),
    *,
    preferred: Annotated[bool, Argument("The first of the replicas, if it is in sync.")] = False,
    unclean: Annotated[bool, Argument("Any live replica, where there is no leader: RECORDS ARE LOST.")] = False,
    everywhere: Annotated[
        bool, Argument("Of the whole cluster.", option="--all", also=("--all-topic-partitions",))
    ] = False,
    path_to_json_file: Annotated[
        str | None, Argument("Those in a file, as kafka-leader-election takes it.", "FILE")
    ] = None,
) -> Operation:
    """Elect the leaders of partitions: the preferred ones, or, where all that were in sync are lost, any replica.

    An unclean election gives up records that were acknowledged: asks first at a terminal; elsewhere -y is needed.
    Replaces kafka-leader-election.
    """
    from logctl.admin.topics.elections import Elect, ElectionType, read_places
    from logctl.admin.topics.partitions import parse_places
    from logctl.files.text import read_text, source_name

    if preferred == unclean:
        raise UsageError("say which election: --preferred or --unclean")
    if (bool(partitions), everywhere, path_to_json_file is not None).count(True) != 1:
        raise UsageError("say which partitions: TOPIC, TOPIC:PARTITION, --all-topic-partitions or --path-to-json-file")
    kind = ElectionType.PREFERRED if preferred else ElectionType.UNCLEAN
    if path_to_json_file is not None:
        text = read_text(path_to_json_file, "--path-to-json-file")
        return Elect(kind, read_places(text, source_name(path_to_json_file)))
    return Elect(kind, None if everywhere else parse_places(partitions))


@change(risk=Risk.DISRUPTIVE, example={"partitions": ["orders:0"], "to": "2,3,1", "throttle": "50MiB"})
def move(
    partitions: Places = (),
    *,
    to: Annotated[str | None, Argument("Ids of the brokers, the preferred leader first: 2,3,1.", "BROKER,...")] = None,
    throttle: Throttle = None,
    batch: Batch = None,
    reassignment_json_file: Annotated[
        str | None, Argument("Partitions with replicas, as kafka-reassign-partitions takes them.", "FILE")
    ] = None,
) -> Operation:
    """Move partitions to other brokers, and wait until their replicas are in sync.

    Of several partitions the first is led by the first broker, the next by the second, and so on. After Ctrl-C the
    cluster goes on moving; `logctl reassign status` shows how far it is. A throttle is removed at the end; after an
    interruption `logctl audit resume` does that. Replaces kafka-reassign-partitions --execute.
    """
    from logctl.admin.moves.limits import pace_of
    from logctl.admin.moves.move_partitions import MovePartitions, parse_brokers
    from logctl.admin.moves.reassignment_files import read_targets
    from logctl.admin.topics.partitions import parse_places
    from logctl.files.text import read_text, source_name

    pace = pace_of(throttle, batch)
    if reassignment_json_file is not None:
        if partitions or to is not None:
            raise UsageError("the file says which partitions go where: leave out the partitions and --to")
        text = read_text(reassignment_json_file, "--reassignment-json-file")
        return MovePartitions({}, listed=read_targets(text, source_name(reassignment_json_file)), pace=pace)
    if not partitions:
        raise UsageError("no partition was named", "see `logctl partition move --help`")
    if to is None:
        raise UsageError("say to which brokers: --to 2,3,1")
    return MovePartitions(parse_places(partitions), parse_brokers(to), pace=pace)


@change(risk=Risk.DISRUPTIVE, example={"throttle": "50MiB", "batch": 20}, replaced_by="reassign execute --balance")
def balance(
    *,
    by: Annotated[Literal["bytes", "replicas"], Argument("What every broker gets its share of.")] = "bytes",
    tolerance: Tolerance = 5,
    exclude: Pinned = (),
    throttle: Throttle = None,
    batch: Batch = None,
) -> Operation:
    """Move replicas until every broker has its share, and copy as few bytes as possible.

    --dry-run shows what each broker holds now and afterwards, how much is copied, and how much any plan would have to
    copy at least. Replicas in different racks stay in different racks. Waits until all have arrived; after Ctrl-C the
    cluster goes on moving, and `logctl reassign status` shows how far it is. A throttle is removed at the end; after an
    interruption `logctl audit resume` does that.
    """
    from logctl.admin.moves.goals import MoveGoal
    from logctl.admin.moves.limits import pace_of
    from logctl.admin.moves.reassign import Reassign

    return Reassign(MoveGoal(by, tolerance_percent=tolerance, pinned=exclude), pace_of(throttle, batch))


@change(risk=Risk.DISRUPTIVE, example={"partitions": ["orders:0"], "to": 2})
def transfer_leader(
    partitions: Places, *, to: Annotated[int, Argument("Id of a broker with a replica in sync.", "BROKER")]
) -> Operation:
    """Make a broker the preferred leader of partitions, and elect it. Nothing is copied."""
    from logctl.admin.moves.leader_transfer import TransferLeader
    from logctl.admin.topics.partitions import parse_places

    return TransferLeader(parse_places(partitions), to)


@change(risk=Risk.DISRUPTIVE, example={"partitions": ["orders:0"]}, replaced_by="reassign cancel")
def cancel_move(
    partitions: Places = (),
    *,
    everywhere: Annotated[bool, Argument("Every reassignment of the cluster.", option="--all")] = False,
    allow: Allow = (),
) -> Operation:
    """Cancel running reassignments: the partitions keep the replicas that they had before.

    Replaces kafka-reassign-partitions --cancel.
    """
    from logctl.admin.moves.cancel import CancelMoves
    from logctl.admin.topics.partitions import parse_places

    if bool(partitions) == everywhere:
        raise UsageError("say which reassignments: TOPIC, TOPIC:PARTITION or --all")
    return CancelMoves(None if everywhere else parse_places(partitions), allow)


@change(risk=Risk.SAFE, example={}, replaced_by="reassign throttle clear --all")
def unthrottle() -> Unresolved:
    """Remove every throttle of replication, from brokers and topics.

    For those that an interrupted reassignment has left. One that still runs goes on without a limit.
    """
    from logctl.admin.moves.throttle_changes import RemoveThrottles

    return RemoveThrottles()
