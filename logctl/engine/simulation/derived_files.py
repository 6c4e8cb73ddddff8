"""Accidents of the files that a node can rebuild: they are removed, truncated or changed in one bit while it is down.

Left alone is what no other file has: the start offsets, the producer snapshots of a log that has lost batches, and the
leader epochs of a log's remote part.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from random import Random
from typing import Final

from logctl.engine.log import remote_part
from logctl.engine.log.checkpoints import COMPACTED, HIGH_WATERMARKS, RECOVERY_POINTS
from logctl.engine.log.epochs import FILE_NAME as EPOCHS_FILE
from logctl.engine.simulation.disk import SimulatedDisk

_KINDS: Final = {
    (".index", ".timeindex", ".txnindex"): 2,
    (".txnindex",): 4,
    (".index",): 1,
    (".timeindex",): 1,
    (".snapshot",): 2,
    (EPOCHS_FILE,): 2,
    (RECOVERY_POINTS, HIGH_WATERMARKS, COMPACTED): 2,
}
"""The endings of the files that one accident hits, and its relative frequency."""


def damage_derived_files(
    disk: SimulatedDisk, log_dirs: Sequence[str], random: Random, compacts: Callable[[str], bool]
) -> str:
    """Damage one or all files of a kind; returns what was done, for the trace. `compacts` takes a topic's name."""
    [endings] = random.choices(list(_KINDS), list(_KINDS.values()))
    paths = [path for directory in log_dirs for path in _files(disk, directory, compacts) if path.endswith(endings)]
    if paths and random.random() < 0.5:
        paths = [random.choice(paths)]
    how = random.choice(("removed", "truncated", "changed"))
    for path in paths:
        data = disk.read_file(path)
        if how == "removed" or not data:
            disk.lose(path)
        elif how == "truncated":
            disk.corrupt(path, data[: random.randrange(len(data))])
        else:
            disk.corrupt(path, (int.from_bytes(data) ^ 1 << random.randrange(len(data) * 8)).to_bytes(len(data)))
    return f"{how} {' '.join(paths)}" if paths else ""


def _files(disk: SimulatedDisk, directory: str, compacts: Callable[[str], bool]) -> Iterator[str]:
    for entry in disk.listdir(directory):
        yield f"{directory}/{entry}"
        names = [] if entry.startswith("__cluster_metadata") else disk.listdir(f"{directory}/{entry}")
        is_whole = f"{0:020d}.log" in names and not compacts(entry.rpartition("-")[0])
        for name in names:
            if (is_whole or not name.endswith(".snapshot")) and (name != EPOCHS_FILE or remote_part.MARK not in names):
                yield f"{directory}/{entry}/{name}"
