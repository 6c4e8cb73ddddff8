"""Show Kafka Streams applications with instances, lag and internal topics; reset an application."""

from __future__ import annotations

from collections.abc import Sequence
from typing import TYPE_CHECKING, Annotated

from logctl.admin.catalogue.read_registry import Repeat, RowsFact, read
from logctl.admin.catalogue.reset_arguments import ByDuration, FromFile, ShiftBy, ToDatetime, ToLatest, ToOffset
from logctl.admin.changes.arguments import Argument
from logctl.admin.changes.registry import change
from logctl.admin.changes.risk import Risk
from logctl.admin.listings.listing import View
from logctl.admin.streams.listing import DESCRIBED, LISTED, ListedApplication
from logctl.common.errors import UsageError

if TYPE_CHECKING:
    from logctl.admin.changes.operation import Unresolved
    from logctl.admin.contexts.session import Session
    from logctl.admin.streams.figures import DescribedApplications

Patterns = Annotated[
    tuple[str, ...],
    Argument("Kafka Streams application ids or shell patterns ('order*'). Default: all applications.", "APPLICATION"),
]
InputTopics = Annotated[
    tuple[str, ...],
    Argument(
        "Reset the application's offsets in this input topic. Default: all topics that the application reads.",
        "TOPIC",
        also=("--input-topics",),
    ),
]
IntermediateTopics = Annotated[
    tuple[str, ...],
    Argument(
        "Move the application's offsets to the end of this topic, which the application both writes and reads.",
        "TOPIC",
        also=("--intermediate-topics",),
    ),
]
InternalTopics = Annotated[
    tuple[str, ...],
    Argument(
        "Delete only the internal topics with this name or shell pattern, even if another application may own them.",
        "TOPIC",
        also=("--internal-topics",),
    ),
]


# -- reads -------------------------------------------------------------------------------------------------------------


@read(LISTED, example="-o wide", watch=Repeat(), fact=RowsFact("streams", ListedApplication))
def list_(session: Session, applications: Patterns = ()) -> View:
    """List running and stopped Kafka Streams applications, with their input lag and the size of their internal topics.

    Applications of the classic and of the streams group protocol are listed.
    """
    found = _described(session, applications)
    items = [{key: value for key, value in item.items() if key not in ("instances", "topics")} for item in found.items]
    return LISTED.view(items, found.failures, cluster_id=session.cluster.cluster_id)


@read(DESCRIBED, example="word-count", watch=Repeat())
def describe(session: Session, applications: Patterns = ()) -> View:
    """Show Kafka Streams applications with their instances, threads and tasks, input topics and internal topics.

    A '?' marks a topic that is named like an internal topic, but may belong to another application or to a user.
    Brokers do not report an application's output topics.
    """
    found = _described(session, applications)
    return DESCRIBED.view(found.items, found.failures, cluster_id=session.cluster.cluster_id)


def _described(session: Session, applications: Sequence[str]) -> DescribedApplications:
    from logctl.admin.streams.figures import describe_applications

    return describe_applications(session.cluster, applications, session.deadline)


# -- changes -----------------------------------------------------------------------------------------------------------


@change(
    actions="group.set_offsets topic.delete",
    risk=Risk.DESTRUCTIVE,
    example={"application": "word-count"},
    restricted_by=("input_topic", "internal_topic"),
)
def reset(
    application: Annotated[
        str, Argument("The application.id of the Kafka Streams application.", "APPLICATION", also=("--application-id",))
    ],
    *,
    input_topic: InputTopics = (),
    intermediate_topic: IntermediateTopics = (),
    internal_topic: InternalTopics = (),
    keep_topic: Annotated[
        tuple[str, ...], Argument("Do not delete the internal topics with this name or shell pattern.", "TOPIC")
    ] = (),
    to_earliest: Annotated[
        bool, Argument("Reset the input topics to their earliest offsets. This is the default.")
    ] = False,
    to_latest: ToLatest = False,
    to_offset: ToOffset = None,
    shift_by: ShiftBy = None,
    to_datetime: ToDatetime = None,
    by_duration: ByDuration = None,
    from_file: FromFile = None,
    force: Annotated[
        bool, Argument("Before the reset, remove all members, such as stopped instances, from the application's group.")
    ] = False,
) -> Unresolved:
    """Reset a stopped Kafka Streams application: set its input offsets and delete its internal topics.

    Input topics, output topics and the topics of other applications are kept. Afterwards, delete the local state of
    every instance. Replaces kafka-streams-application-reset.

    Details:
    A topic that `stream describe` marks with '?' must be selected with --internal-topic or kept with --keep-topic.
    """
    from logctl.admin.groups.reset import ResetTarget, ResetTo
    from logctl.admin.groups.reset_request import moment
    from logctl.admin.streams.reset import ApplicationResetRequest

    targets = [
        ResetTarget(ResetTo.EARLIEST) if to_earliest else None,
        ResetTarget(ResetTo.LATEST) if to_latest else None,
        None if to_offset is None else ResetTarget(ResetTo.OFFSET, to_offset),
        None if shift_by is None else ResetTarget(ResetTo.SHIFT, shift_by),
        *moment(to_datetime, by_duration),
        None if from_file is None else ResetTarget(ResetTo.FILE),
    ]
    target, *others = [target for target in targets if target is not None] or [ResetTarget(ResetTo.EARLIEST)]
    if others:
        raise UsageError(
            f"offsets can be reset to only one position, but {len(others) + 1} positions were given",
            "give one of --to-earliest, --to-latest, --to-offset, --shift-by, --to-datetime, --by-duration or "
            "--from-file",
        )
    inputs, intermediate, selected, kept = map(_names, (input_topic, intermediate_topic, internal_topic, keep_topic))
    return ApplicationResetRequest(application, target, inputs, intermediate, selected, kept, from_file, force)


def _names(values: Sequence[str]) -> tuple[str, ...]:
    """Apache's tool joins topics with commas."""
    return tuple(dict.fromkeys(name.strip() for value in values for name in value.split(",")))
