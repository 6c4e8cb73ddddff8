"""A new voter of the metadata quorum, as the settings file of its node describes it."""

from __future__ import annotations

from collections.abc import Sequence
from pathlib import Path
from typing import Final

from logctl.admin.changes.config_values import entries_of
from logctl.admin.nodes.voters import AddVoter
from logctl.common.errors import UsageError

_DIRECTORIES: Final = ("metadata.log.dir", "log.dirs", "log.dir")
"""The metadata log is in the first directory of the first of these."""


def voter_to_add(node: int | None, listeners: Sequence[str], config: str | None, directory_id: str | None) -> AddVoter:
    """Given values take precedence over the settings file `config`. Raises UsageError."""
    if config is None:
        if node is None:
            hint = "give the node's id, or give --config with the node's server.properties"
            raise UsageError("no node was named as the new voter", hint)
        return AddVoter(node, tuple(listeners), directory_id or None)
    in_file = _voter_in(config)
    if node not in (None, in_file.node_id):
        raise UsageError(f"{config} configures node {in_file.node_id}, not node {node}")
    return AddVoter(in_file.node_id, tuple(listeners or in_file.listeners), directory_id or in_file.directory_id)


def _voter_in(config: str) -> AddVoter:
    """Raises UsageError for a file that is not that of a controller."""
    from logctl.common.files.properties import read

    pairs = {pair.name: pair.value for pair in read(config)}
    node_id = pairs.get("node.id", "")
    if not node_id.isdecimal():
        raise UsageError(f"the file {config} has no node.id", "give --config with the node's server.properties")
    names = entries_of(pairs.get("controller.listener.names", ""))
    for setting in ("advertised.listeners", "listeners"):
        found = tuple(one for one in entries_of(pairs.get(setting, "")) if one.partition("://")[0] in names)
        if found:
            directories = [one for name in _DIRECTORIES for one in entries_of(pairs.get(name, ""))]
            return AddVoter(int(node_id), found, _directory_id(Path(directories[0])) if directories else None)
    raise UsageError(
        f"{config} has no listener that is named in controller.listener.names",
        "give a controller's server.properties: only controllers can be voters",
    )


def _directory_id(log_dir: Path) -> str | None:
    """Of a directory on this machine; None where it cannot be read."""
    from logctl.local.local_nodes import read_properties

    return read_properties(log_dir / "meta.properties").get("directory.id")
