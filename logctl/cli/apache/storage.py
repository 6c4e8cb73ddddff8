"""kafka-storage: random-uuid and format."""

from __future__ import annotations

import os
import sys
from pathlib import Path

from logctl.cli.apache.failures import ScriptFailure
from logctl.cli.apache.features import newest_release
from logctl.cli.apache.options import GivenOptions, Misused, table_of
from logctl.common.identifiers import new_cluster_id

PURPOSE = "usage: kafka-storage {format,random-uuid} ..."
OPTIONS = """
--add-scram, -S <String>            A first user: SCRAM-SHA-256=[name=alice,password=secret]. May be repeated.
--cluster-id, -t <String>           The id of the cluster. Required with the format command.
--config, -c <String>               The node's server.properties. Required with the format command.
--feature, -f <String>              Not supported: `kafka-features.sh upgrade` sets feature levels once the node runs.
--help, -h                          Show this help.
--ignore-formatted, -g              Accept directories that are formatted already.
--initial-controllers, -I <String>  Initial voters of the metadata quorum: 1@host:9093:DIRECTORY-ID,...
--no-initial-controllers, -N        Format without initial voters; the node can join a quorum later.
--release-version, -r <String>      Not supported: `kafka-features.sh upgrade` sets feature levels once the node runs.
--standalone, -s                    Make this node the only initial voter of the metadata quorum.
--version                           Show the version.
"""
COMMANDS = {"format": tuple(table_of(OPTIONS).keys() - {"help", "version"}), "random-uuid": ()}


def run(given: GivenOptions) -> int:
    if not given.plain:
        raise Misused("kafka-storage: error: too few arguments")
    if given.plain[0] == "random-uuid":
        print(new_cluster_id())
        return 0
    if given.plain[0] != "format":
        raise ScriptFailure(f"kafka-storage.sh {given.plain[0]}: logctl has no replacement for this subcommand")
    for name in ("cluster-id", "config"):
        if name not in given:
            raise Misused(f"kafka-storage: error: argument --{name} is required")
    given.refuse("standalone", ("initial-controllers", "no-initial-controllers"))
    given.refuse("initial-controllers", ("no-initial-controllers",))
    return _format(given)


def _format(given: GivenOptions) -> int:
    from logctl.local.container.script_format import ScriptFormat

    formatting = ScriptFormat(given.text("config") or "", given.text("cluster-id") or "", os.environ)
    if formatting.cluster_id != given.text("cluster-id"):
        given.warnings.append("the variable CLUSTER_ID overrides --cluster-id, because the node starts with that id")
    directories = formatting.directories
    formatted = [one for one in directories if (Path(one) / "meta.properties").exists()]
    if formatted == directories and "ignore-formatted" in given:
        print("All of the log directories are already formatted.")
        return 0
    if formatted and "ignore-formatted" not in given:
        raise ScriptFailure(
            f"Log directory {formatted[0]} is already formatted. Use --ignore-formatted to ignore this directory and "
            "format the others."
        )
    voters = "standalone" if "standalone" in given else given.text("initial-controllers") or ""
    for message in formatting.run(voters, given.texts("add-scram"), joins="no-initial-controllers" in given):
        print(message, file=sys.stderr)
    kind = "dynamic metadata voter directory" if voters else "metadata directory"
    for directory in directories:
        if directory not in formatted:
            print(f"Formatting {kind} {directory} with metadata.version {newest_release()}.")
    return 0
