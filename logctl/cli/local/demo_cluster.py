"""Runs the cluster of `logctl dash --demo`: `python -m logctl.cli.local.demo_cluster FOLDER PORT...`.

What is being done is written to stdout, a sentence a line, then 'ready'. When stdin ends, the nodes are stopped and the
folder is removed.
"""

from __future__ import annotations

import os
import shutil
import signal
import sys
import threading
from collections.abc import Sequence
from pathlib import Path
from typing import TYPE_CHECKING, Final

from logctl.cli.local.demo import READY, user_folders
from logctl.errors import LogctlError

if TYPE_CHECKING:
    from logctl.cli.local.local_cluster import NodeStart

_START_TIMEOUT_S: Final = 120.0
_STOP_TIMEOUT_S: Final = 20.0


def main(folder: Path, ports: Sequence[int]) -> None:
    """Run it until stdin ends."""
    stopped = threading.Event()
    signal.signal(signal.SIGTERM, lambda number, frame: stopped.set())
    threading.Thread(target=_wait_for_end, args=(stopped,), daemon=True).start()
    os.environ.update(user_folders(folder))
    from logctl.cli.local.local_cluster import parent_pipe, stop_together

    starts: list[NodeStart] = []
    try:
        with parent_pipe(detach=False) as reading:
            starts += start_nodes(folder / "nodes", ports, reading)
            if not stopped.is_set():
                _work([address for one in starts for address in one.node.addresses], stopped)
            stop_together([one.node for one in starts if one.node.is_running], _STOP_TIMEOUT_S)
    except LogctlError as error:
        report(error.message)
        raise
    finally:
        shutil.rmtree(folder, ignore_errors=True)


def _wait_for_end(stopped: threading.Event) -> None:
    sys.stdin.buffer.read()
    stopped.set()


def start_nodes(folder: Path, ports: Sequence[int], reading: int | None) -> list[NodeStart]:
    """Start a node at each port, and wait until all answer. `reading`: of a parent pipe."""
    from logctl.cli.local.local_cluster import bring_up, prepare, start_of
    from logctl.engine.config.config_file import ConfigFileEntry
    from logctl.engine.config.local_settings import new_layout
    from logctl.engine.node import new_cluster_id
    from logctl.engine.process.ephemeral import SETTINGS
    from logctl.local.local_cluster import save_layout

    layout = new_layout(folder, len(ports), 0, new_cluster_id())
    layout = layout._replace(
        members=tuple(member._replace(port=port) for member, port in zip(layout.members, ports, strict=True))
    )
    settings = [ConfigFileEntry(name, text, "logctl dash --demo") for name, text in SETTINGS.items()]
    starts = [start_of(folder, layout, member, settings) for member in layout.members]
    folder.mkdir()
    prepare(starts, layout.cluster_id)
    save_layout(folder, layout.formatted())
    bring_up(starts, "text", _START_TIMEOUT_S, reading)
    return starts


def _work(addresses: Sequence[str], stopped: threading.Event) -> None:
    from logctl.cli.local.demo_workload import DemoWorkload

    workload = DemoWorkload(addresses, stopped)
    report("topics are being created")
    workload.prepare()
    report(READY)
    workload.run()


def report(sentence: str) -> None:
    """Report the progress to the dashboard, if it still runs."""
    try:
        print(sentence, flush=True)
    except BrokenPipeError:
        pass


if __name__ == "__main__":
    main(Path(sys.argv[1]), [int(port) for port in sys.argv[2:]])
    os._exit(0)  # consumers may still wait for nodes that are gone
