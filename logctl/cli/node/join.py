"""logctl node join: one more node of the bundled engine for a cluster that runs."""

from __future__ import annotations

from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING, Annotated

import typer

from logctl.cli.local.terminal import TERMINAL, carry_out_change
from logctl.cli.local.up import Data, LogFormat, Settings
from logctl.cli.shell.command import cluster_command
from logctl.local.start_flags import check_format, given_settings

if TYPE_CHECKING:
    from logctl.admin.contexts.session import Session

NodeListeners = Annotated[
    list[str] | None,
    typer.Option(
        "--listener",
        metavar="NAME://HOST:PORT",
        help="A listener of the new node. The first is for clients, and a second for other nodes. "
        "Default: ports 9092 and 19092; on loopback, free ports are chosen if these are in use.",
    ),
]
LogDirectory = Annotated[
    Path | None,
    typer.Option(
        "--directory",
        metavar="DIR",
        help="Log directory of the new node. Default: a new directory in the data folder.",
    ),
]


@cluster_command
def join_command(
    session: Session,
    directory: LogDirectory = None,
    node_id: Annotated[
        int | None,
        typer.Option("--node-id", metavar="ID", min=0, help="Id of the new node. Default: the next free id."),
    ] = None,
    listeners: NodeListeners = None,
    voter: Annotated[
        bool, typer.Option("--voter", help="Make the node a voter of the metadata quorum once it has caught up.")
    ] = False,
    settings: Settings = None,
    data: Data = None,
    detach: Annotated[
        bool, typer.Option("--detach", help="Run the node in the background; return once it has joined the cluster.")
    ] = False,
    log_format: LogFormat = None,
) -> None:
    """Start a new node on this machine and add it to a running cluster of logctl's own brokers (not Apache Kafka).

    Without --directory the node is created in the data folder that `logctl up --nodes` made, and uses the ports that
    follow the last node's ports. If the join fails, fix the cause and repeat the command to resume.

    Details:
    With --directory the node gets the other brokers' topic and group defaults, such as min.insync.replicas, unless -c
    sets them.

    \b
    Examples:
      logctl node join --directory /var/lib/logctl/four
      logctl node join --voter --detach
    """
    from logctl.admin.nodes.local_join import JoinRequest, join_cluster

    check_format(log_format)
    request = JoinRequest(
        node_id=node_id,
        listeners=listeners or (),
        voter=voter,
        given={entry.name: entry.text for entry in given_settings(settings or ())},
        directory=directory,
        data=data,
        log_format=log_format,
        detach=detach,
    )
    join_cluster(session, request, TERMINAL, partial(carry_out_change, command="logctl node join"))
