"""kafka-groups."""

from __future__ import annotations

from typing import Final

from logctl.cli.apache.failures import ScriptFailure
from logctl.cli.apache.options import GivenOptions, Misused
from logctl.cli.apache.session import connected

PURPOSE = "This tool helps to list groups of all types."
OPTIONS = """
--bootstrap-server <String>  A broker, as HOST:PORT. Required.
--command-config <String>    File of client properties.
--consumer                   List only consumer groups, of the classic and the consumer protocol.
--group-type <String>        List only groups of this type: classic, consumer, share or streams.
--help                       Show this help.
--list                       List the groups. Required.
--protocol <String>          List only groups of this protocol type: consumer, connect, ...
--share                      List only share groups.
--streams                    List only streams groups.
--version                    Show the version.
"""
_TYPES: Final = ("classic", "consumer", "share", "streams")


def run(given: GivenOptions) -> int:
    if "list" not in given:
        raise Misused("Command must include exactly one action: --list.")
    given.need("bootstrap-server")
    given.refuse("consumer", ("group-type", "protocol", "share", "streams"))
    kind = given.text("group-type")
    if kind is not None and kind.lower() not in _TYPES:
        raise ScriptFailure("--group-type must be a valid group type.")
    with connected(given, "listGroups") as session:
        from logctl.admin.groups.groups import GroupSelection, served_groups

        found = served_groups(session.cluster, GroupSelection(), session.deadline)
        for failure in found.failures.values():
            raise failure
    chosen = [one for one in found.groups if _is_meant(given, one.kind.lower(), one.protocol_type)]
    width = max([20, *(len(one.name) for one in chosen)])
    print(f"{'GROUP':<{width}} {'TYPE':<20} {'PROTOCOL':<20}")
    for one in chosen:
        print(f"{one.name:<{width}} {one.kind.capitalize():<20} {one.protocol_type:<20} ")
    return 0


def _is_meant(given: GivenOptions, kind: str, protocol: str) -> bool:
    if "consumer" in given:
        return kind in ("classic", "consumer") and protocol in ("", "consumer")
    wanted, of_protocol = given.text("group-type"), given.text("protocol")
    return (
        (wanted is None or wanted.lower() == kind)
        and (of_protocol is None or of_protocol == protocol)
        and ("share" not in given or kind == "share")
        and ("streams" not in given or kind == "streams")
    )
