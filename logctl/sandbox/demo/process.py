"""Runs the cluster of `logctl dash --demo`: `python -m logctl.sandbox.demo.process FOLDER PAST_S PORT...`.

What is being done is written to stdout, a sentence a line, then 'ready'. Each line of stdin names an incident to
stage, or is 'features VIEW', which adds that view's parts of `features.py`. These write 'view NAME REASON' for views
that are empty, and then 'complete'. When stdin ends, the services and nodes are stopped, also nodes that the user has
started again, and the folder is removed.
"""

from __future__ import annotations

import os
import shutil
import signal
import sys
import threading
from collections.abc import Mapping, Sequence
from contextlib import ExitStack, closing, suppress
from pathlib import Path
from queue import SimpleQueue
from typing import TYPE_CHECKING, Final

from logctl.client.deadline import now_ms
from logctl.common.errors import LogctlError
from logctl.common.node_description import LocalNode
from logctl.common.ports import free_port
from logctl.local import known_folders, local_nodes, start_options
from logctl.local.lifecycle import bring_up, parent_pipe
from logctl.local.reporter import Reporter
from logctl.local.start_flags import StartChoice
from logctl.local.start_plan import NodeStart
from logctl.sandbox.demo.clock import CLOCK_VARIABLE, DemoClock
from logctl.sandbox.demo.cluster import COMPLETE, FEATURES, READY, VIEW, WAREHOUSE, stop_nodes
from logctl.tier.names import URL_SETTING

if TYPE_CHECKING:
    from logctl.sandbox.demo.workload import DemoWorkload

_START_TIMEOUT_S: Final = 120.0
_VICTIM: Final = 2
_NICENESS: Final = 5
"""The dashboard's first screen goes before the start of the nodes."""
_SETTINGS: Final = {
    "auto.create.topics.enable": "false",  # a deleted topic stays deleted
    "offsets.topic.num.partitions": "3",
    "group.consumer.min.heartbeat.interval.ms": "2000",
    "group.consumer.heartbeat.interval.ms": "2000",
    "group.consumer.assignment.interval.ms": "0",  # the clock of the past stands still during a rebalance
    "log.retention.check.interval.ms": "10000",
    "transaction.state.log.num.partitions": "3",
    "share.coordinator.state.topic.num.partitions": "3",
    "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    "super.users": "User:ANONYMOUS",  # no ACL locks out the dashboard or the workload
    "remote.log.manager.task.interval.ms": "5000",
}
_REMOVE_FOLDER: Final = "import shutil, sys; shutil.rmtree(sys.argv[1], ignore_errors=True)"
_output_lock: Final = threading.Lock()


def main(folder: Path, past_s: int, ports: Sequence[int]) -> None:
    """Run it until stdin ends."""
    os.nice(_NICENESS)
    stopped, incidents = threading.Event(), SimpleQueue[str | None]()
    signal.signal(signal.SIGTERM, lambda number, frame: incidents.put(None))
    threading.Thread(target=_read_incidents, args=(incidents, stopped), daemon=True).start()
    try:
        with parent_pipe(detach=False) as reading, ExitStack() as connections:
            assert reading is not None
            os.environ[CLOCK_VARIABLE] = str(folder / "clock")
            clock = DemoClock(folder / "clock")
            clock.set(now_ms() - past_s * 1000)
            (store := folder / "store").mkdir()
            starts = start_nodes(folder / "nodes", ports, reading, {URL_SETTING: store.absolute().as_uri()})
            if not stopped.is_set():
                workload = _start_workload(starts, clock, connections, stopped)
                _work(folder, starts, workload, reading, incidents, stopped)
    except LogctlError as error:
        report(error.message)
        raise
    except Exception as error:  # the traceback goes to a log in the folder, which is removed
        report(f"{type(error).__name__}: {error}")
        raise
    finally:
        stopped.set()
        stop_nodes(folder)
        shutil.rmtree(folder, ignore_errors=True)


def _read_incidents(incidents: SimpleQueue[str | None], stopped: threading.Event) -> None:
    """None ends the queue."""
    # A thread that waits in sys.stdin would block the exit.
    with open(sys.stdin.fileno(), encoding="utf-8", closefd=False) as lines:
        for line in lines:
            incidents.put(line.strip())
    stopped.set()
    incidents.put(None)


def start_nodes(folder: Path, ports: Sequence[int], reading: int, more: Mapping[str, str]) -> list[NodeStart]:
    """Start a node at each port, and wait until all answer. `reading`: of a parent pipe. `more`: settings."""
    from logctl.local.bundled.ephemeral import SETTINGS
    from logctl.local.bundled.settings import new_layout
    from logctl.local.bundled.several_nodes import format_new_cluster

    layout = new_layout(folder, len(ports), 0)
    layout = layout._replace(
        members=tuple(member._replace(port=port) for member, port in zip(layout.members, ports, strict=True))
    )
    racks = {member.node_id: {"broker.rack": f"zone-{'abc'[member.node_id % 3 - 1]}"} for member in layout.members}
    options = start_options.StartOptions(settings={**SETTINGS, **_SETTINGS, **more}, of_nodes=racks)
    start_options.save(folder, options)  # for `node start`
    known_folders.remember(folder)
    starts = format_new_cluster(folder, layout, StartChoice(options))
    starts = [start._replace(module="logctl.sandbox.demo.node") for start in starts]
    bring_up(starts, "text", _START_TIMEOUT_S, reading, Reporter())
    return starts


def _workload_of(starts: Sequence[NodeStart], stopped: threading.Event) -> DemoWorkload:
    from logctl.sandbox.demo.workload import DemoWorkload

    return DemoWorkload([address for start in starts for address in start.node.addresses], stopped)


def _start_workload(
    starts: Sequence[NodeStart], clock: DemoClock, connections: ExitStack, stopped: threading.Event
) -> DemoWorkload:
    """Create the topics, play the past, and return the running workload."""
    from logctl.sandbox.demo.past import DemoPast

    workload = _workload_of(starts, stopped)
    report("creating the topics of a web shop")
    with clock.dating_changes():
        workload.prepare()
    report("writing the records of the last 15 minutes")
    DemoPast(workload, clock, connections).play(report, stopped)
    return workload


def _work(
    folder: Path,
    starts: Sequence[NodeStart],
    workload: DemoWorkload,
    reading: int,
    requests: SimpleQueue[str | None],
    stopped: threading.Event,
) -> None:
    from logctl.sandbox.demo.features import DemoCommands, DemoFeatures

    starting, adding = threading.Lock(), threading.Lock()

    def start_warehouse() -> DemoWorkload:
        with starting:
            return _workload_of(start_nodes(folder / WAREHOUSE, [free_port(0)], reading, {}), stopped)

    def add_features(view: str) -> None:
        try:
            with adding:  # one part after the other, so that the dashboard keeps a core
                features.add(view)
        finally:
            report(COMPLETE)

    report(READY)
    with closing(DemoCommands(folder, workload.bootstrap, reading)) as commands:
        features = DemoFeatures(folder, commands, workload, start_warehouse, _explain_view)
        for request in iter(requests.get, None):
            if request.startswith(FEATURES):
                threading.Thread(target=add_features, args=request.split()[1:], name=FEATURES, daemon=True).start()
            elif request == "group":
                workload.poison()
            elif request == "broker":
                _kill_a_node([start.node for start in starts])
    starting.acquire()  # a node that starts after this would not be stopped


def _explain_view(view: str, reason: str) -> None:
    report(" ".join([VIEW, view, *reason.split()]))


def _kill_a_node(nodes: Sequence[LocalNode]) -> None:
    """Not while a node is down: the cluster would lose its majority."""
    victim = next(node for node in nodes if node.node_id == _VICTIM)
    if all(node.is_running for node in nodes):
        local_nodes.kill(victim)


def report(sentence: str) -> None:
    """Report the progress to the dashboard, if it still runs."""
    with _output_lock, suppress(BrokenPipeError):
        print(sentence, flush=True)


if __name__ == "__main__":
    main(Path(sys.argv[1]), int(sys.argv[2]), [int(port) for port in sys.argv[3:]])
    # Threads may still wait for nodes that are gone, and may have written to the folder again: exec ends them.
    os.execv(sys.executable, [sys.executable, "-I", "-S", "-c", _REMOVE_FOLDER, sys.argv[1]])
