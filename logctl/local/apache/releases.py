"""Refuses a release of Apache Kafka that is older than a cluster's metadata."""

from __future__ import annotations

import re
from pathlib import Path

from logctl.common.errors import Declined
from logctl.local import local_nodes
from logctl.local.jvm.kafka_jars import VERSION


def _release(text: str) -> tuple[int, ...]:
    """Return the major and the minor number of '4.3.1' or '4.4-IV2'; nothing for another text."""
    found = re.search(r"(\d+)\.(\d+)", text)
    return tuple(map(int, found.groups())) if found else ()


def is_older_release(version: str) -> bool:
    """Return whether the version precedes the default release, which reads all that logctl writes."""
    return () < _release(version) < _release(VERSION)


def refuse_older_release(version: str, metadata_level: int, hint: str) -> None:
    """Raise Declined if the version cannot read the level, a result of `tier.engines.required_metadata_level`."""
    from logctl.engine.controller.versions import level_name

    needed = _release(level_name(metadata_level)) if metadata_level else ()
    if () < _release(version) < needed:
        raise Declined(
            f"this data needs Apache Kafka {needed[0]}.{needed[1]} or newer: Apache Kafka {version} cannot read the "
            "cluster's metadata",
            hint,
        )


def refuse_older_than_folder(folder: Path, version: str | None) -> None:
    """Raise Declined if the version cannot read the metadata of the folder's nodes. None is the default version."""
    if version is None or not is_older_release(version):
        return
    from logctl.local.apache.tiering import stored_tiering

    flag = local_nodes.data_flag(folder)
    stop = f"`logctl down{flag}`, then " if local_nodes.running_in(folder) else ""
    hint = f"run {stop}`logctl up --engine apache --kafka-version {VERSION}{flag}`, or give a newer --kafka-home"
    for node in local_nodes.nodes_in(folder):
        refuse_older_release(version, stored_tiering(Path(node.log_dir)).metadata_level, hint)
