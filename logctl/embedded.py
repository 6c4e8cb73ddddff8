"""A Kafka broker for test suites: a real node that starts in a fraction of a second and leaves nothing behind.

    from logctl.embedded import Node

    with Node(settings={"num.partitions": "3"}) as node:
        topic = node.create_topic()
        producer = Producer({"bootstrap.servers": node.bootstrap_servers})
        ...
        node.reset()

A node runs in a child process (`mode="process"`), or in a thread of this one (`mode="thread"`), which starts faster but
shares the interpreter with the code under test. Its data is in a temporary folder, its port is a free one, and any
number of nodes run side by side. It ends with `stop`, at the end of the `with` block, when the object is dropped, and
with the interpreter; a child process also ends when this process is killed.

Settings have Apache Kafka's names. Some defaults differ from Apache's, because tests would have to wait for them: see
`logctl.local.bundled.ephemeral.SETTINGS`.

`SchemaRegistry` is a schema registry for tests. It needs no node.
"""

from __future__ import annotations

import itertools
import os
import threading
import weakref
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from typing import TYPE_CHECKING, Final

from logctl.common.errors import DeadlineExceeded, LogctlError, OperationFailed, Unreachable, UsageError
from logctl.common.system.posix_only import require_posix
from logctl.common.system.private_folders import open_private
from logctl.tier.names import METADATA_TOPIC

if TYPE_CHECKING:
    from collections.abc import Sequence
    from pathlib import Path

    from logctl.client.deadline import Deadline
    from logctl.client.routing import Cluster
    from logctl.common.detached import Detached
    from logctl.engine.config.config_file import ConfigFileEntry
    from logctl.engine.config.settings import Settings
    from logctl.engine.node import NodeProcess as Engine
    from logctl.local.bundled.ephemeral import Scratch
    from logctl.services.registry.server.embedded import RegistryThread

MODES: Final = ("process", "thread")
TIMEOUT_S: Final = 30.0
_LOG_LINES: Final = 20
_PLACE: Final = "logctl.embedded"


class Node:
    """One node; see above. `port` 0 takes a free one. `timeout_s` limits its start, its stop and each request here.

    Starting raises LogctlError with the end of the node's log when the node does not come up. A stopped node can be
    started again, as a new one without data.
    """

    def __init__(
        self,
        *,
        mode: str = "process",
        settings: Mapping[str, object] | None = None,
        port: int = 0,
        timeout_s: float = TIMEOUT_S,
    ) -> None:
        if mode not in MODES:
            raise UsageError(f"the mode of an embedded node must be 'process' or 'thread', not {mode!r}")
        self.mode = mode
        self._settings = {name: _text(value) for name, value in (settings or {}).items()}
        self._port = port
        self._timeout_s = timeout_s
        self._addresses: list[str] = []
        self._runner: _Runner | None = None
        self._end: weakref.finalize[[int, _Runner], Node] | None = None
        self._last_log = ""
        self._numbers = itertools.count(1)

    # -- start and stop ------------------------------------------------------------------------------------------------

    def start(self) -> Node:
        """Start it and wait until it answers. Raises LogctlError when it does not come up."""
        assert self._runner is None, "the logctl.embedded node is already running"
        require_posix("an embedded node")
        runner = _Process() if self.mode == "process" else _Thread()
        try:
            self._addresses = runner.start(self._port, self._settings, self._timeout_s)
        except BaseException as failure:
            log = runner.node_log
            runner.stop(self._timeout_s)
            if isinstance(failure, LogctlError):
                raise _with_log("the logctl.embedded node did not start", failure, log) from None
            raise
        self._runner = runner
        self._end = weakref.finalize(self, _end_of, os.getpid(), runner)
        return self

    def stop(self) -> None:
        """Stop it in order, and remove its data. Nothing happens when it is not running."""
        runner, self._runner = self._runner, None
        if runner is None:
            return
        assert self._end is not None
        self._end.detach()
        self._last_log = runner.node_log
        runner.stop(self._timeout_s)

    def __enter__(self) -> Node:
        return self.start()

    def __exit__(self, *_: object) -> None:
        self.stop()

    def __repr__(self) -> str:
        state = f"running at {self.bootstrap_servers}" if self._runner else "not running"
        return f"<logctl.embedded.Node, {state}>"

    # -- what a test needs ---------------------------------------------------------------------------------------------

    @property
    def is_running(self) -> bool:
        """Between `start` and `stop`."""
        return self._runner is not None

    @property
    def bootstrap_servers(self) -> str:
        """Where clients reach it: host:port."""
        assert self._runner is not None, "the logctl.embedded node is not running"
        return ",".join(self._addresses)

    @property
    def node_log(self) -> str:
        """The text of the node's log; still available after the node has stopped."""
        return self._last_log if self._runner is None else self._runner.node_log

    def create_topic(
        self, name: str | None = None, *, partitions: int = 1, configs: Mapping[str, object] | None = None
    ) -> str:
        """Create a topic, by default with a new name, and return its name. Raises LogctlError."""
        from logctl.client.admin.topics import TopicCreation, create_topics

        name = name or f"topic-{next(self._numbers)}"
        creation = TopicCreation(name, partitions, 1, {key: _text(value) for key, value in (configs or {}).items()})
        with self._cluster() as (cluster, deadline):
            result = create_topics(cluster, [creation], deadline, "topic {}", retry=False)[name]
            if isinstance(result, LogctlError):
                raise result
        return name

    def delete_topic(self, name: str) -> None:
        """Delete a topic. Raises LogctlError."""
        with self._cluster() as (cluster, deadline):
            _delete_topics(cluster, deadline, [name])

    def reset(self) -> None:
        """Remove every topic, group (members and offsets) and transactional id, and every setting that was changed.

        Close clients first: a consumer that still runs joins its group again. Raises LogctlError.
        """
        with self._cluster() as (cluster, deadline):
            # The node needs the metadata of remote segments to delete the objects of the deleted topics.
            names = [topic.name for topic in cluster.refresh(deadline, None).topics if topic.name != METADATA_TOPIC]
            if names:
                _delete_topics(cluster, deadline, names)
            _reset_settings(cluster, deadline)

    @contextmanager
    def _cluster(self) -> Iterator[tuple[Cluster, Deadline]]:
        from logctl.client.connection.client import Client, parse_addresses
        from logctl.client.deadline import Deadline
        from logctl.client.routing import Cluster

        try:
            with Client(parse_addresses(self.bootstrap_servers), "logctl-embedded") as client:
                yield Cluster(client), Deadline(self._timeout_s)
        except Unreachable as failure:
            raise _with_log("the logctl.embedded node does not answer", failure, self.node_log) from None


class SchemaRegistry:
    """A schema registry on loopback, in a thread of this process. Its schemas are in memory, and end with `stop`.

    `port` 0 takes a free one. `compatibility` is the default level. Starting raises LogctlError.
    """

    def __init__(self, *, port: int = 0, compatibility: str = "BACKWARD", timeout_s: float = TIMEOUT_S) -> None:
        from logctl.services.registry.model.state import checked_level

        self._arguments = (port, checked_level(compatibility), timeout_s)
        self._thread: RegistryThread | None = None

    def start(self) -> SchemaRegistry:
        from logctl.common.extras import require_packages

        assert self._thread is None, "the embedded schema registry is already running"
        require_posix("an embedded schema registry")
        require_packages("the schema registry", {"aiohttp": "aiohttp"})
        from logctl.services.registry.server.embedded import RegistryThread

        self._thread = RegistryThread(*self._arguments)
        return self

    def stop(self) -> None:
        """Nothing happens when the registry is not running."""
        thread, self._thread = self._thread, None
        if thread is not None:
            thread.stop()

    def __enter__(self) -> SchemaRegistry:
        return self.start()

    def __exit__(self, *_: object) -> None:
        self.stop()

    @property
    def url(self) -> str:
        """The value for a client's `schema.registry.url`."""
        assert self._thread is not None, "the embedded schema registry is not running"
        return self._thread.url


def _delete_topics(cluster: Cluster, deadline: Deadline, names: list[str]) -> None:
    """Deleting the internal topics deletes all groups and transactions."""
    from logctl.client.admin.topics import delete_topics

    for error in delete_topics(cluster, names, deadline, "topic {}", retry=False).values():
        raise error


def _reset_settings(cluster: Cluster, deadline: Deadline) -> None:
    from logctl.client.admin.configs import ALL_BROKERS, Entity, existing, reset_configs

    brokers = [Entity("broker", str(node_id)) for node_id in cluster.brokers]
    reset_configs(cluster, [ALL_BROKERS, *brokers, *existing(cluster, "group", deadline)], deadline)


def _text(value: object) -> str:
    """A setting in Apache Kafka's notation."""
    return str(value).lower() if isinstance(value, bool) else str(value)


def _with_log(what: str, failure: LogctlError, log: str) -> LogctlError:
    """The failure with the last lines of the node's log."""
    report = [f"{what}: {failure.message}", *([failure.hint] if failure.hint else [])]
    lines = log.splitlines()[-_LOG_LINES:]
    report += ["the last lines of the node's log:", *(f"  {line}" for line in lines)] if lines else []
    kind = type(failure) if isinstance(failure, UsageError | DeadlineExceeded | Unreachable) else OperationFailed
    return kind("\n".join(report), failure.hint)


# -- process and thread ------------------------------------------------------------------------------------------------


class _Runner:
    """The process or thread of a node. `stop` may be called after a failed `start`, and leaves nothing behind."""

    _scratch: Scratch | None = None

    @property
    def node_log(self) -> str:
        try:
            return self._scratch.log_file.read_text(encoding="utf-8") if self._scratch is not None else ""
        except OSError:
            return ""

    def stop(self, timeout_s: float) -> None:
        if self._scratch is not None:
            self._scratch.remove()

    def _prepare(self, port: int, settings: Mapping[str, str]) -> tuple[Scratch, Sequence[ConfigFileEntry]]:
        """Check the settings, and make the node's folder. Returns the folder and all settings of the node."""
        from logctl.engine.config.config_file import ConfigFileEntry
        from logctl.engine.config.settings import Settings
        from logctl.local.bundled.ephemeral import temporary_node
        from logctl.local.reporter import Reporter

        given = [ConfigFileEntry(name, value, f"settings[{name!r}]") for name, value in settings.items()]
        Settings.of(given)
        start, self._scratch = temporary_node(port, given, _PLACE, Reporter())
        return self._scratch, start.settings


def _end_of(owner: int, runner: _Runner) -> None:
    """The object was dropped, or the interpreter ends. A forked copy of the process does nothing."""
    if os.getpid() == owner:
        runner.stop(TIMEOUT_S)


class _Process(_Runner):
    """A child process that ends by itself when this process does: then a pipe between them is closed."""

    def __init__(self) -> None:
        self._process: Detached | None = None
        self._parent_pipe = -1

    def start(self, port: int, settings: Mapping[str, str], timeout_s: float) -> list[str]:
        from logctl.local.bundled.process import start_detached
        from logctl.local.local_nodes import describe

        scratch, entries = self._prepare(port, settings)
        end, self._parent_pipe = os.pipe()
        try:
            self._process = start_detached(entries, scratch.log_file, scratch=scratch, parent_pipe=end)
        finally:
            os.close(end)
        for _ in self._process.events(timeout_s):
            pass
        return describe(scratch.log_dir).addresses

    def stop(self, timeout_s: float) -> None:
        process, self._process = self._process, None
        parent_pipe, self._parent_pipe = self._parent_pipe, -1
        if process is not None:
            process.stop(timeout_s)
        if parent_pipe >= 0:
            os.close(parent_pipe)
        super().stop(timeout_s)


class _Thread(_Runner):
    """A daemon thread with an event loop of its own: the interpreter does not wait for it, but stops it (`_end_of`)."""

    def __init__(self) -> None:
        self._engine: Engine | None = None
        self._thread: threading.Thread | None = None
        self._ready = threading.Event()
        self._addresses: list[str] = []
        self._failure: BaseException | None = None

    def start(self, port: int, settings: Mapping[str, str], timeout_s: float) -> list[str]:
        import ssl  # noqa: F401 - before the engine, which would load asyncio without it in this process

        from logctl.engine.config.settings import Settings

        scratch, entries = self._prepare(port, settings)
        checked = Settings.of(entries)
        self._thread = threading.Thread(
            target=self._run, args=(checked, scratch.log_file), name="logctl-node", daemon=True
        )
        self._thread.start()
        if not self._ready.wait(timeout_s):
            raise DeadlineExceeded(f"the logctl.embedded node is not ready after {timeout_s:g} s")
        if self._failure is not None:
            raise self._failure
        return self._addresses

    def _run(self, settings: Settings, log_file: Path) -> None:
        from logctl.common.process_log import ProcessLog
        from logctl.engine.node import NodeProcess as Engine

        with open(log_file, "a", encoding="utf-8", opener=open_private) as out:
            engine = self._engine = Engine(settings, ProcessLog(out), str(log_file))
            engine.on_ready.append(self._set_ready)
            try:
                engine.start(format_if_new=True)
                engine.serve()
            except BaseException as failure:
                self._failure = failure
            finally:
                engine.close()
                self._ready.set()

    def _set_ready(self, addresses: list[str]) -> None:
        self._addresses = addresses
        self._ready.set()

    def stop(self, timeout_s: float) -> None:
        thread, self._thread = self._thread, None
        if thread is not None and thread.is_alive():
            try:
                if self._engine is not None:
                    self._engine.stop()
            except RuntimeError:
                pass  # its loop is closed: it has ended by itself
            thread.join(timeout_s)
        super().stop(timeout_s)
