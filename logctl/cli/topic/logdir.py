"""logctl logdir: the log directories of brokers, and what lies in them.

What a command works with is imported when it runs: its help and its usage errors cost nothing but Typer.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Annotated

import typer

from logctl.admin.listings.listing import View
from logctl.admin.topics.logdir_listing import DESCRIBED, LISTED, held, listed, place
from logctl.cli.shell.command import reading
from logctl.cli.shell.registered import add_changes
from logctl.errors import LogctlError, UsageError

if TYPE_CHECKING:
    from logctl.admin.contexts.session import Session
    from logctl.admin.topics.logdirs import Directories

Brokers = Annotated[
    list[int] | None, typer.Option("--broker", metavar="ID", help="Of this broker only. May be repeated.")
]
Topics = Annotated[
    list[str] | None,
    typer.Option("--topic", metavar="TOPIC", help="Of this topic only, or of this shell pattern. May be repeated."),
]
BrokerList = Annotated[str | None, typer.Option("--broker-list", hidden=True)]
TopicList = Annotated[str | None, typer.Option("--topic-list", hidden=True)]


def register(app: typer.Typer) -> None:
    """Add `logctl logdir`."""
    logdir = typer.Typer(
        no_args_is_help=True, help="Show the log directories of brokers, and move replicas between them."
    )
    logdir.command("list")(list_command)
    logdir.command("ls", hidden=True)(list_command)
    logdir.command("describe")(describe_command)
    add_changes(logdir, "logdir")
    app.add_typer(logdir, name="logdir")


@reading(LISTED, watch=True)
def list_command(session: Session, broker: Brokers = None, broker_list: BrokerList = None) -> View:
    """List the log directories of each broker: how full their volumes are, and what the replicas take of it.

    A broker that does not answer, or a directory that has failed, leaves the others standing.

    \b
    Example:
      logctl logdir list
    """
    from logctl.admin.topics.logdirs import describe_log_dirs

    found = describe_log_dirs(session.cluster, session.deadline, _brokers(broker, broker_list))
    return LISTED.view([listed(one) for one in found.found], found.failures, cluster_id=found.cluster_id)


@reading(DESCRIBED, watch=True)
def describe_command(
    session: Session,
    broker: Brokers = None,
    topic: Topics = None,
    broker_list: BrokerList = None,
    topic_list: TopicList = None,
    described: Annotated[bool, typer.Option("--describe", hidden=True)] = False,
) -> View:
    """List the replicas in the log directories: how large each is, how far behind, and copies in the making.

    Replaces kafka-log-dirs --describe.

    \b
    Example:
      logctl logdir describe --topic orders --sort -size
    """
    topics = [*(topic or ()), *(name for name in (topic_list or "").split(",") if name)]
    found, failures = _replicas(session, _brokers(broker, broker_list), topics)
    items = [held(one, replica) for one, replica in sorted(found.replicas(), key=place)]
    return DESCRIBED.view(items, {**failures, **found.failures}, cluster_id=found.cluster_id)


def _brokers(brokers: list[int] | None, listed: str | None) -> list[int]:
    try:
        return [*(brokers or ()), *(int(one) for one in (listed or "").split(",") if one.strip())]
    except ValueError:
        raise UsageError(f"--broker-list {listed}: broker ids joined by ',' were expected") from None


def _replicas(session: Session, brokers: list[int], topics: list[str]) -> tuple[Directories, dict[str, LogctlError]]:
    from logctl.admin.topics.logdirs import describe_log_dirs
    from logctl.admin.topics.topics import TopicSelection, list_topics

    if not topics:
        return describe_log_dirs(session.cluster, session.deadline, brokers), {}
    chosen = list_topics(session.cluster, TopicSelection(tuple(topics)), session.deadline)
    wanted = {one.name: [partition.number for partition in one.partitions] for one in chosen.topics}
    return describe_log_dirs(session.cluster, session.deadline, brokers, wanted), chosen.failures


