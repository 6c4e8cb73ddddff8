"""logctl topic: list, describe, size; what changes topics is registered in `admin/catalogue`.

What a command works with is imported when it runs: its help and its usage errors cost nothing but Typer.
"""

from __future__ import annotations

from collections.abc import Iterator
from itertools import chain
from typing import TYPE_CHECKING, Annotated

import typer

from logctl.admin.listings.listing import Nested, View
from logctl.admin.topics.listing import (
    BY_BROKER,
    DESCRIBED,
    LISTED,
    OF_TOPIC,
    SIZED,
    DescribedTopic,
    described,
    listed,
    size_headline,
    sized,
    with_faults,
    with_moves,
)
from logctl.cli.shell.command import reading
from logctl.cli.shell.registered import add_changes

if TYPE_CHECKING:
    from logctl.admin.contexts.session import Session
    from logctl.admin.topics.topics import TopicSelection
    from logctl.errors import LogctlError

Patterns = Annotated[
    list[str] | None, typer.Argument(metavar="[TOPIC]...", help="Names or shell patterns ('order*'); all by default.")
]
Regex = Annotated[
    str | None,
    typer.Option(
        "--topic",
        metavar="REGEX,...",
        help="Names or regular expressions, as kafka-topics takes them; a name means itself.",
    ),
]
TopicId = Annotated[str | None, typer.Option("--topic-id", metavar="ID", help="The topic with this id.")]
IfExists = Annotated[bool, typer.Option("--if-exists", help="Accept names that do not exist.")]
ExcludeInternal = Annotated[bool, typer.Option("--exclude-internal", help="Leave out the cluster's own topics.")]
WithOverrides = Annotated[
    bool, typer.Option("--topics-with-overrides", help="Only topics on which settings were made.")
]
UnderReplicated = Annotated[
    bool, typer.Option("--under-replicated-partitions", help="Only partitions with too few replicas in sync.")
]
Unavailable = Annotated[
    bool, typer.Option("--unavailable-partitions", help="Only partitions without a running leader.")
]
UnderMinIsr = Annotated[
    bool, typer.Option("--under-min-isr-partitions", help="Only partitions below min.insync.replicas: writes fail.")
]
AtMinIsr = Annotated[
    bool, typer.Option("--at-min-isr-partitions", help="Only partitions with just as many replicas in sync as that.")
]


def register(app: typer.Typer) -> None:
    """Add `logctl topic`."""
    topic = typer.Typer(no_args_is_help=True, help="List, describe, measure and change topics.")
    topic.command("list")(list_command)
    topic.command("ls", hidden=True)(list_command)
    topic.command("describe")(describe_command)
    topic.command("size")(size_command)
    add_changes(topic, "topic")
    app.add_typer(topic, name="topic")


@reading(LISTED)
def list_command(
    session: Session,
    topics: Patterns = None,
    regex: Regex = None,
    exclude_internal: ExcludeInternal = False,
    with_overrides: WithOverrides = False,
    if_exists: Annotated[bool, typer.Option("--if-exists", hidden=True)] = False,
) -> View:
    """List topics.

    Replaces kafka-topics --list.

    \b
    Example:
      logctl topic list 'order*' -o json
    """
    from logctl.admin.topics.topics import describe_topics, list_topics

    meant = _selection(topics, regex, exclude_internal, missing_ok=if_exists)._replace(empty_ok=True)
    look = describe_topics if with_overrides else list_topics
    found = look(session.cluster, meant, session.deadline)
    return LISTED.view(
        [listed(topic) for topic in found.topics if topic.configs or not with_overrides],
        found.failures,
        cluster_id=found.cluster_id,
    )


@reading(DESCRIBED, watch=True)
def describe_command(
    session: Session,
    topics: Patterns = None,
    regex: Regex = None,
    topic_id: TopicId = None,
    exclude_internal: ExcludeInternal = False,
    with_overrides: WithOverrides = False,
    under_replicated: UnderReplicated = False,
    unavailable: Unavailable = False,
    under_min_isr: UnderMinIsr = False,
    at_min_isr: AtMinIsr = False,
    if_exists: IfExists = False,
) -> View:
    """Show topics with their settings and every partition's leader, replicas and in-sync replicas.

    With a filter: the partitions it holds for, by the rules of kafka-topics.
    Replaces kafka-topics --describe.

    \b
    Example:
      logctl topic describe orders
    """
    from logctl.admin.topics import partitions

    meant = _selection(topics, regex, exclude_internal, topic_id, if_exists)
    flags = {
        partitions.UNDER_REPLICATED: under_replicated,
        partitions.OFFLINE: unavailable,
        partitions.UNDER_MIN_ISR: under_min_isr,
        partitions.AT_MIN_ISR: at_min_isr,
    }
    return _descriptions(session, meant, {name for name, wanted in flags.items() if wanted}, with_overrides)


@reading(SIZED, watch=True)
def size_command(
    session: Session,
    topics: Patterns = None,
    regex: Regex = None,
    exclude_internal: ExcludeInternal = False,
    by_broker: Annotated[bool, typer.Option("--by-broker", help="What each broker holds of each topic.")] = False,
) -> View:
    """Show how many bytes topics hold, and how many they take on the disks of all replicas.

    A broker that does not answer leaves the others standing; `+` marks a sum that it is missing from.
    Replaces kafka-log-dirs --describe, added up.

    \b
    Example:
      logctl topic size --sort -size
    """
    from logctl.admin.topics.sizes import topic_sizes

    found = topic_sizes(session.cluster, _selection(topics, regex, exclude_internal), session.deadline)
    view = SIZED.view([sized(topic) for topic in found.topics], found.failures, cluster_id=found.cluster_id)
    if not by_broker:
        return view
    return view._replace(columns=BY_BROKER, nested=Nested("brokers", "TOPIC", size_headline, OF_TOPIC))


def _selection(
    names: list[str] | None,
    regex: str | None,
    exclude_internal: bool,
    topic_id: str | None = None,
    missing_ok: bool = False,
) -> TopicSelection:
    from logctl.admin.topics.topics import selection_of

    return selection_of(names or (), regex, internal=not exclude_internal, topic_id=topic_id, missing_ok=missing_ok)


# -- output ----------------------------------------------------------------------------------------------------------


def _descriptions(session: Session, meant: TopicSelection, faults: set[str], with_overrides: bool) -> View:
    """The first page of topics has been asked for; the others are as they are read."""
    from logctl.admin.topics.topics import pages

    following = pages(session.cluster, meant, session.deadline)
    first = next(following)
    failures: dict[str, LogctlError] = {**first.failures}

    def items() -> Iterator[DescribedTopic]:
        for page in chain([first], following):
            failures.update(page.failures)
            for topic in page.topics:
                if with_overrides and not topic.configs:
                    continue
                chosen = with_faults(topic, page, faults)
                if chosen.partitions or not faults:
                    yield described(chosen, topic, page)

    view = DESCRIBED.view(items(), failures, cluster_id=first.cluster_id)
    return view._replace(columns=with_moves(view.columns)) if first.moving else view


