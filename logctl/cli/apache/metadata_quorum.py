"""kafka-metadata-quorum."""

from __future__ import annotations

import json
import time
from collections.abc import Sequence
from typing import TYPE_CHECKING, Any, Final

from logctl.cli.apache.failures import ScriptFailure
from logctl.cli.apache.options import GivenOptions, Misused
from logctl.cli.apache.session import change, connected
from logctl.cli.apache.tables import print_tabbed

if TYPE_CHECKING:
    from logctl.admin.contexts.session import Session
    from logctl.client.admin.quorum import Quorum, QuorumReplica

PURPOSE = """This tool describes kraft metadata quorum status.
usage: kafka-metadata-quorum --bootstrap-server HOST:PORT {describe,add-controller,remove-controller} ..."""
OPTIONS = """
--bootstrap-controller <String>         Not supported: name a broker with --bootstrap-server.
--bootstrap-server <String>             A broker, as HOST:PORT. Required.
--command-config <String>               File of client properties; with add-controller, the new controller's settings.
--controller-directory-id, -d <String>  With remove-controller: the id of the controller's log directory.
--controller-id, -i <Integer>           With remove-controller: the node id of the controller to remove.
--dry-run                               With add-controller and remove-controller: only check the change.
--help, -h                              Show this help.
--human-readable                        With --replication: show ages instead of timestamps.
--replication                           With describe: show each node's metadata offset and lag.
--status                                With describe: show the quorum's leader, voters and observers.
--unregister                            Not supported: logctl's `node decommission` unregisters a node.
--version                               Show the version.
"""
COMMANDS: Final = {
    "describe": ("status", "replication", "human-readable"),
    "add-controller": ("dry-run",),
    "remove-controller": ("controller-id", "controller-directory-id", "dry-run", "unregister"),
}
_NO_DIRECTORY: Final = "A" * 22


def run(given: GivenOptions) -> int:
    if not given.plain:
        raise Misused("kafka-metadata-quorum: error: too few arguments")
    verb = given.plain[0]
    if verb not in COMMANDS:
        raise Misused(f"kafka-metadata-quorum: error: invalid choice: '{verb}'")
    given.need("bootstrap-server")
    if verb == "describe" and len(given.one_of(("status", "replication"))) != 1:
        raise ScriptFailure("One of --status or --replication must be specified with describe sub-command")
    given.only_with(("human-readable",), "replication")
    given.need(*{"add-controller": ["command-config"], "remove-controller": ["controller-id"]}.get(verb, ()))
    dry = "dry-run" in given
    with connected(given, "describeMetadataQuorum") as session:
        if verb == "describe":
            _describe(session, given)
        elif verb == "add-controller":
            change(session, "cluster quorum-add", {"config": given.text("command-config")}, dry=dry)
            print("DRY RUN of adding controller" if dry else "Added controller")
        else:
            node, directory = given.number("controller-id"), given.text("controller-directory-id")
            change(session, "cluster quorum-remove", {"node": node, "directory_id": directory}, dry=dry)
            outcome = "DRY RUN of removing" if dry else "Removed"
            print(f"{outcome} KRaft controller {node}" + (f" with directory id {directory}" if directory else ""))
    return 0


def _describe(session: Session, given: GivenOptions) -> None:
    from logctl.client.admin.quorum import describe_quorum

    session.cluster.refresh(session.deadline)
    quorum = describe_quorum(session.cluster, session.deadline)
    if "status" in given:
        _print_status(quorum, session.cluster.cluster_id)
    else:
        _print_replication(quorum, ago="human-readable" in given)


def _print_status(quorum: Quorum, cluster_id: str | None) -> None:
    others = [one for one in quorum.voters if one.node_id != quorum.leader_id]
    behind = [one.behind_records for one in others]
    late = [one.behind_ms for one in others]
    for title, value in {
        "ClusterId": cluster_id,
        "LeaderId": -1 if quorum.leader_id is None else quorum.leader_id,
        "LeaderEpoch": quorum.leader_epoch,
        "HighWatermark": quorum.high_watermark,
        "MaxFollowerLag": _worst(behind),
        "MaxFollowerLagTimeMs": _worst(late),
        "CurrentVoters": _members(quorum, quorum.voters),
        "CurrentObservers": _members(quorum, quorum.observers),
    }.items():
        print(f"{title + ':':<24}{value}")


def _worst(figures: Sequence[int | None]) -> int:
    return -1 if None in figures else max([0, *(one for one in figures if one is not None)])


def _members(quorum: Quorum, members: Sequence[QuorumReplica]) -> str:
    found = []
    for one in members:
        entry: dict[str, Any] = {"id": one.node_id}
        if one.directory_id is not None:
            entry["directoryId"] = one.directory_id
        if quorum.addresses.get(one.node_id):
            entry["endpoints"] = quorum.addresses[one.node_id].split(", ")
        found.append(entry)
    return json.dumps(found)


def _print_replication(quorum: Quorum, *, ago: bool) -> None:
    now_ms = int(time.time() * 1000)

    def moment(at_ms: int | None) -> str:
        if at_ms is None:
            return "-1"
        return f"{max(0, now_ms - at_ms)} ms ago" if ago else str(at_ms)

    rows = [
        (
            one.node_id, one.directory_id or _NO_DIRECTORY, -1 if one.end_offset is None else one.end_offset,
            one.behind_records or 0, moment(one.fetched_ms), moment(one.caught_up_ms),
            "Leader" if one.node_id == quorum.leader_id else status,
        )
        for status, members in (("Follower", quorum.voters), ("Observer", quorum.observers))
        for one in members
    ]  # fmt: skip
    rows.sort(key=lambda line: (line[-1] != "Leader", line[-1] != "Follower", line[0]))
    titles = (
        "NodeId", "DirectoryId", "LogEndOffset", "Lag", "LastFetchTimestamp", "LastCaughtUpTimestamp", "Status"
    )  # fmt: skip
    print_tabbed(titles, rows)
