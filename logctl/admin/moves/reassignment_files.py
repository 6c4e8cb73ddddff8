"""The JSON of kafka-reassign-partitions.

Files that logctl writes also have `from`, the replicas at the time of planning. Apache's script ignores it; here it
reveals a plan that is out of date, and serves for a rollback.
"""

from __future__ import annotations

import json
from pathlib import Path
from typing import Final

from logctl.admin.moves.balance.waves import Wave
from logctl.admin.moves.reassignments import TargetReplicas
from logctl.admin.partitions.partition_files import Entry, read_partition_file
from logctl.common.errors import OperationFailed, UsageError
from logctl.common.files.text import read_document_text, reason, source_name

_FORM: Final = '{"partitions": [{"topic": "orders", "partition": 0, "replicas": [1, 2]}]}'


def read_reassignment(path: str) -> tuple[TargetReplicas, ...]:
    """Raises UsageError."""
    return read_targets(read_document_text(path), source_name(path))


def read_targets(text: str, path: str) -> tuple[TargetReplicas, ...]:
    """Return the targets in the text of a reassignment file."""
    found = []
    for entry in read_partition_file(text, path, _FORM).entries:
        replicas, log_dirs = _brokers(entry, "replicas"), entry.fields.get("log_dirs") or []
        are_texts = isinstance(log_dirs, list) and all(isinstance(one, str) for one in log_dirs)
        if not are_texts or (len(log_dirs) != len(replicas) and set(log_dirs) - {"any"}):
            raise UsageError(f'{entry.where}: `log_dirs` must have a path or "any" for each replica')
        origin = _brokers(entry, "from") if "from" in entry.fields else ()
        found.append(TargetReplicas(entry.place, replicas, origin, tuple(log_dirs)))
    return tuple(found)


def _brokers(entry: Entry, field: str) -> tuple[int, ...]:
    brokers = entry.fields.get(field)
    if not isinstance(brokers, list) or not brokers or not all(type(one) is int and one >= 0 for one in brokers):
        raise UsageError(f"{entry.where}: `{field}` is missing or is not a list of broker ids", _FORM)
    if len(set(brokers)) < len(brokers):
        raise UsageError(f"{entry.where}: a broker is named twice in the replica list: {','.join(map(str, brokers))}")
    return tuple(brokers)


def write_reassignment(path: str, moves: Wave) -> None:
    """Write a reassignment file with one partition on each line. Raises OperationFailed."""
    lines = ",".join(
        f"\n  {json.dumps({'topic': topic, 'partition': number, 'replicas': after, 'from': before})}"
        for (topic, number), before, after, *_ in sorted(moves)
    )
    try:
        Path(path).write_text(f'{{"version": 1, "partitions": [{lines}\n]}}\n', encoding="utf-8")
    except OSError as error:
        raise OperationFailed(f"the reassignment file {path} cannot be written: {reason(error)}") from None
