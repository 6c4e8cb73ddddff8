"""logctl's own broker as a `NodeEngine`. The engine's modules are imported on use: a stop and a status need none."""

from __future__ import annotations

import signal
import time
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from pathlib import Path

from logctl.common.detached import Detached, reap_in_background
from logctl.common.errors import DeadlineExceeded, OperationFailed
from logctl.common.node_description import LocalNode
from logctl.local import local_nodes
from logctl.local.reporter import Reporter, ShowLine
from logctl.local.start_flags import StartFlags
from logctl.local.start_plan import NodeStart, NodeStatus, StartPlan, WaitUntilReady


def plan(folder: Path, flags: StartFlags, reporter: Reporter) -> StartPlan | None:
    if flags.nodes not in (None, 1) or (folder / "nodes.json").exists():
        from logctl.local.bundled.several_nodes import plan_several

        return plan_several(folder, flags, reporter)
    from logctl.local.bundled.single_node import plan_single

    return plan_single(folder, flags, reporter)


@contextmanager
def starting(
    starts: Sequence[NodeStart], log_format: str, parent_pipe: int | None, reporter: Reporter
) -> Iterator[WaitUntilReady]:
    from logctl.local.bundled.process import start_detached

    processes: list[Detached] = []

    def wait(timeout_s: float, show: ShowLine) -> None:
        deadline_s = time.monotonic() + timeout_s
        for start, process in zip(starts, processes, strict=True):
            for entry in process.events(max(0.1, deadline_s - time.monotonic())):
                show(entry["message"] if start.is_alone else f"node {start.node_id}: {entry['message']}")
            if start.is_alone and not _answers(start, timeout_s):
                process.end(signal.SIGTERM)
                raise OperationFailed(
                    "the node started but did not answer requests, so logctl stopped the node",
                    f"see {start.log_dir}.log",
                )

    try:
        for start in starts:
            log_file = local_nodes.log_file_of(start.log_dir)
            processes.append(
                start_detached(
                    start.settings,
                    log_file,
                    log_format,
                    scratch=start.scratch,
                    parent_pipe=parent_pipe,
                    module=start.module,
                )
            )
        yield wait
    except BaseException as failure:
        may_come_up = parent_pipe is None and isinstance(failure, DeadlineExceeded)
        for start, process in zip(starts, processes, strict=False):
            if start.scratch is not None:
                process.end(signal.SIGKILL)
            elif not (start.is_alone or may_come_up):
                process.end(signal.SIGTERM)
        raise
    finally:
        for process in processes:
            reap_in_background(process.process)


def _answers(start: NodeStart, timeout_s: float) -> bool:
    from logctl.engine.config.settings import Settings
    from logctl.local.probe import answers

    settings, addresses = Settings.of(start.settings), start.node.addresses
    has_tls = (settings.listeners or settings.controller_listeners)[0].protocol.endswith("SSL")
    return bool(addresses) and answers(addresses[0], timeout_s, has_tls=has_tls)


def ready_message(start: NodeStart) -> str:
    node = start.node
    addresses, log = (node.addresses[:1], f", log in {node.diary}") if start.is_alone else (node.addresses, "")
    return f"node {start.node_id} is ready at {','.join(addresses)} (process {node.pid}{log}){metrics_text(node)}"


def metrics_text(node: LocalNode) -> str:
    """Return the end of the message about a node that is ready."""
    return f"; metrics at {node.metrics_url}" if node.metrics_url else ""


def stop(nodes: Sequence[LocalNode], timeout_s: float, reporter: Reporter) -> None:
    local_nodes.stop_together(nodes, timeout_s, reporter.note)


def status(node: LocalNode) -> NodeStatus:
    return NodeStatus(node)
