"""Apache Kafka for tests: the classpath, one node, and what to say when it cannot be had."""

from __future__ import annotations

import contextlib
import functools
import os
from collections.abc import Callable, Iterator, Mapping
from pathlib import Path

import pytest
from support.clusters.class_archive import archive_of
from support.clusters.local_cluster import several_up
from support.clusters.standalone_apache import StandaloneApache
from support.ports import free_port

from logctl.common.errors import LogctlError
from logctl.common.identifiers import new_cluster_id
from logctl.local import apache

HEAP = "512m"
QUICK_FLAGS = (
    "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-Xmn32m", "-XX:-UsePerfData",
    "-XX:+UnlockDiagnosticVMOptions", "-XX:-BytecodeVerificationRemote", "-Xlog:disable",
)  # fmt: skip
_IMPATIENT = {
    "group.initial.rebalance.delay.ms": "0",
    "group.consumer.assignor.offload.enable": "false",  # an assignment is there when the heartbeat is answered
    "broker.session.timeout.ms": "2000",  # until it ends, a killed broker may not register again
    "broker.heartbeat.interval.ms": "500",
    "log.cleaner.dedupe.buffer.size": "8388608",
}
_DATA_HOME = os.environ.get("XDG_DATA_HOME")
"""As it was when the tests began: a test may point XDG_DATA_HOME elsewhere, the artifacts stay where they are."""


def classpath() -> str:
    """Apache's jars for `java -cp`; the test is skipped with the reason when they cannot be had."""
    jars = skip_without(apache.classpath)
    os.environ.setdefault("KAFKA_JVM_PERFORMANCE_OPTS", " ".join(_quick_flags(jars)))  # for Apache's tools
    return jars


def skip_without(fetch_jars: Callable[[], str]) -> str:
    """The classpath that the function fetches. It is tried once in a process; its failure skips every caller."""
    found = _attempt(fetch_jars)
    if isinstance(found, LogctlError):
        pytest.skip(found.message)
    return found


@functools.cache
def _attempt(fetch_jars: Callable[[], str]) -> str | LogctlError:
    try:
        with _original_data_home():
            apache.java()
            return fetch_jars()
    except LogctlError as error:
        return error


def quick_jvm() -> tuple[str, ...]:
    """Flags for a JVM that does not live long: it compiles little, and takes its classes from an archive if there is
    one."""
    return _quick_flags(classpath())


def _quick_flags(jars: str) -> tuple[str, ...]:
    archive = archive_of(apache.java(), jars)
    shared = (f"-XX:SharedArchiveFile={archive}",) if archive.exists() else ()
    return *QUICK_FLAGS, *shared


def quick_environment() -> dict[str, str]:
    """The same for `logctl up --engine apache`."""
    return {"KAFKA_JVM_PERFORMANCE_OPTS": " ".join(quick_jvm())}


@contextlib.contextmanager
def apache_node(
    directory: Path,
    settings: Mapping[str, str] | None = None,
    *,
    heap: str = HEAP,
    voters_in_log: bool = False,
) -> Iterator[StandaloneApache]:
    """A running Apache Kafka broker in `directory`, stopped at the end and gone even if the test run is killed."""
    node = new_apache_node(directory, settings, heap=heap)
    node.voters_in_log = voters_in_log
    with _original_data_home():
        _format(node)
        node.start()
    try:
        yield node
    finally:
        node.stop()


def _format(node: StandaloneApache) -> None:
    """Run kafka-storage in the shared JVM, which saves two seconds a node."""
    from support.clients.tools import shared_tools

    if not node.is_formatted:
        node.write_files()
        options = ["-t", new_cluster_id(), "-c", str(node.paths.properties)]
        options += ["--standalone"] if node.voters_in_log else []
        done = shared_tools().run("kafka.tools.StorageTool", "format", *options)
        assert done.code == 0, done.stdout + done.stderr


def new_apache_node(
    directory: Path, settings: Mapping[str, str] | None = None, *, heap: str = HEAP
) -> StandaloneApache:
    """The same, not started."""
    classpath()
    return StandaloneApache(
        directory,
        free_port(),
        free_port(),
        settings={**_IMPATIENT, **(settings or {})},
        heap=heap,
        jvm_flags=quick_jvm(),
        dies_with_parent=True,
    )


@contextlib.contextmanager
def apache_cluster(folder: Path, settings: Mapping[str, str], *, nodes: int, heap: str = HEAP) -> Iterator[str]:
    """A cluster of Apache Kafka, as its user starts it: `logctl up --engine apache --nodes N`. Answers the addresses of
    its brokers."""
    classpath()
    flags = "--engine", "apache", "--heap", heap
    env = quick_environment()
    with _original_data_home(), several_up(folder, {**_IMPATIENT, **settings}, nodes, *flags, env=env) as bootstrap:
        yield bootstrap


@contextlib.contextmanager
def _original_data_home() -> Iterator[None]:
    with pytest.MonkeyPatch.context() as patch:
        if _DATA_HOME is None:
            patch.delenv("XDG_DATA_HOME", raising=False)
        else:
            patch.setenv("XDG_DATA_HOME", _DATA_HOME)
        yield
