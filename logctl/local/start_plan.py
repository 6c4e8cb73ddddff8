"""What an engine makes of a data folder and the flags of a start. `lifecycle.start` carries the plan out."""

from __future__ import annotations

import signal
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from pathlib import Path
from typing import TYPE_CHECKING, Final, NamedTuple

from logctl.common.node_description import LocalNode
from logctl.local import local_nodes
from logctl.local.reporter import Reporter, ShowLine
from logctl.local.start_flags import StartChoice

if TYPE_CHECKING:
    from logctl.engine.config.config_file import ConfigFileEntry
    from logctl.local.apache.layout import ApacheLayout
    from logctl.local.bundled.ephemeral import Scratch

FOREGROUND_TIMEOUT_S: Final = 300.0
"""How long nodes may take to start in the foreground, where --timeout does not apply."""

WaitUntilReady = Callable[[float, ShowLine], None]
"""Takes the time limit in seconds, and the receiver of progress."""


class NodeStart(NamedTuple):
    """A node that is to be started in a process of its own."""

    node_id: int
    settings: Sequence[ConfigFileEntry]
    log_dir: Path
    first_voters: str = ""
    """The voters that the metadata log is to name from its beginning, while the cluster has not begun."""
    is_alone: bool = False
    """The node is the only node of a folder without nodes.json."""
    scratch: Scratch | None = None
    """The folder of a temporary node."""
    apache_layout: ApacheLayout | None = None
    """In the place of `settings`, where Apache Kafka runs all nodes of its own layout."""
    module: str = "logctl.engine"
    """What Python runs for a bundled node."""

    @property
    def node(self) -> LocalNode:
        return local_nodes.describe(self.log_dir)


class ReadyNodes(NamedTuple):
    """`addresses`: for clients; empty if no node was started. `ports`: by id, of the started brokers that the other
    brokers may not list yet."""

    addresses: Sequence[str] = ()
    ports: Mapping[int, int] = {}


OnReady = Callable[[ReadyNodes], None]


class StartPlan(NamedTuple):
    chosen: StartChoice
    """The options that the folder stores."""
    waves: Iterable[Sequence[NodeStart]]
    """The groups of nodes that start one after the other. The iteration formats each group when its turn has come."""
    detach: bool
    ready: ReadyNodes = ReadyNodes()
    """Without addresses, those of the first node apply."""
    run_in_foreground: Callable[[OnReady], None] | None = None
    """Replaces `waves` without `detach`, for nodes that log to this process's terminal. Returns when they end."""


class NodeStatus(NamedTuple):
    """`reason`: why the node died, if its log has the reason."""

    node: LocalNode
    reason: str | None = None
    kafka_version: str | None = None


def report_running(node: LocalNode, reporter: Reporter) -> None:
    where = f" at {', '.join(node.addresses)}" if node.addresses else ""
    reporter.note(f"node {node.node_id} is already {node.state}{where} (process {node.pid}, data in {node.log_dir})")


@contextmanager
def caught_signals(*numbers: signal.Signals) -> Iterator[Callable[[], str]]:
    """Catch the signals. The value returns the name of the last signal, with " again" after several; empty if none."""
    caught: list[str] = []

    def catch(number: int, frame: object) -> None:
        caught.append(signal.Signals(number).name + (" again" if caught else ""))

    handlers = {number: signal.signal(number, catch) for number in numbers}
    try:
        yield lambda: caught[-1] if caught else ""
    finally:
        for number, handler in handlers.items():
            signal.signal(number, handler)
