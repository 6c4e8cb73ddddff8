"""kafka-storage: random-uuid and format."""

from __future__ import annotations

import sys
from contextlib import redirect_stdout
from pathlib import Path

from logctl.cli.apache.failures import ScriptFailure
from logctl.cli.apache.features import newest_release
from logctl.cli.apache.options import GivenOptions, Misused, table_of
from logctl.common.identifiers import new_cluster_id

PURPOSE = "usage: kafka-storage {format,random-uuid} ..."
OPTIONS = """
--add-scram, -S <String>            Not supported: `kafka-configs.sh --alter` adds users once the node runs.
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
    from logctl.cli.main import main
    from logctl.common.files.properties import read

    config = given.text("config") or ""
    settings = {pair.name: pair.value for pair in read(config)}
    directories = [one.strip() for one in settings.get("log.dirs", settings.get("log.dir", "")).split(",")]
    formatted = [one for one in directories if (Path(one) / "meta.properties").exists()]
    if formatted == directories and "ignore-formatted" in given:
        print("All of the log directories are already formatted.")
        return 0
    if formatted and "ignore-formatted" not in given:
        raise ScriptFailure(
            f"Log directory {formatted[0]} is already formatted. Use --ignore-formatted to ignore this directory and "
            "format the others."
        )
    words = ["node", "format", "--config", config, "--cluster-id", given.text("cluster-id") or ""]
    words += [f"--{name}" for name in given.one_of(("standalone", "no-initial-controllers"))]
    if "initial-controllers" in given:
        words += ["--initial-controllers", given.text("initial-controllers") or ""]
    with redirect_stdout(sys.stderr):
        code = main(words)
    votes = given.one_of(("standalone", "initial-controllers"))
    kind = "dynamic metadata voter directory" if votes else "metadata directory"
    for one in directories:
        if code == 0 and one not in formatted:
            print(f"Formatting {kind} {one} with metadata.version {newest_release()}.")
    return 1 if code else 0
