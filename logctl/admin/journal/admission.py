"""Checks an entry that was read from the cluster, where any writer may have forged it.

An admitted entry has the shape that the readers of the history expect, and names no file or address that they would
use. What the entry says is still only a claim; see `review.py`.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, Final

from logctl.admin.journal.entry_shapes import HEADER, event_fields
from logctl.admin.journal.playbook_entries import admitted_run_entry

_WHEREABOUTS: Final = {"context": None, "bootstrap": "", "brokers": "", "command_config": None}


def admitted(entry: Mapping[str, Any], cluster_id: str) -> dict[str, Any] | None:
    """Return the entry marked as `foreign`, without the author's addresses and files; None for a malformed entry."""
    try:
        header = HEADER(entry)
        fields = admitted_run_entry(entry) if header["event"].startswith("playbook") else event_fields(entry)
    except ValueError:
        return None
    if fields is None or fields.get("undoes") == header["id"]:
        return None
    work = fields["plan"] if header["event"] == "planned" else fields
    if work.get("cluster_id") not in (None, cluster_id):
        return None
    work["cluster_id"] = cluster_id
    return {**fields, **header, **_WHEREABOUTS, "cluster_id": cluster_id, "foreign": True}
