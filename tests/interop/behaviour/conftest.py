"""Fixtures of the behaviour tests: every test runs on every cluster, with the same command and reference clients.

    def test_a_topic(logctl, fresh, reference):
        name = fresh("orders")
        logctl("topic", "create", name, "--partitions", "3")
        assert name in reference.admin.list_topics()
        assert logctl("topic", "describe", name, "-o", "json").json["topics"][0]["name"] == name

`@only("apache", "apache3")` (engine_matrix.py) restricts a test to some clusters, and `--engine` a run to those of
one engine. All tests of a cluster run in one process, so that each cluster is started once in a run.
"""

from __future__ import annotations

import functools
import itertools
import os
from collections import Counter
from collections.abc import Callable, Iterator, Mapping
from contextlib import ExitStack, closing
from pathlib import Path

import pytest
from support.clients.java import Java
from support.clients.tools import shared_tools
from support.clusters.engine_matrix import OF_ENGINE, OURS, OURS3, MatrixCluster, ReferenceClients, start_cluster
from support.command_runner import CommandResult, hold_to_schema, run_command

Logctl = Callable[..., CommandResult]


def pytest_generate_tests(metafunc: pytest.Metafunc) -> None:
    if "cluster_name" not in metafunc.fixturenames:
        return
    names = OF_ENGINE[metafunc.config.getoption("--engine") or "both"]
    for mark in metafunc.definition.iter_markers("clusters"):
        names = tuple(name for name in names if name in mark.args)
    metafunc.parametrize("cluster_name", [_parameter(name) for name in names], scope="package")


def _parameter(name: str) -> object:
    needs = () if name in (OURS, OURS3) else (pytest.mark.java,)
    return pytest.param(name, marks=(pytest.mark.xdist_group(f"cluster-{name}"), *needs))


@pytest.fixture(scope="package")
def cluster_name() -> str:
    raise AssertionError("tests are parametrised with their cluster")


_running: dict[str, tuple[MatrixCluster, ExitStack]] = {}
_tests_left: Counter[str] = Counter()


def pytest_collection_finish(session: pytest.Session) -> None:
    _tests_left.update(_cluster_of(item) for item in session.items)


@pytest.hookimpl(trylast=True)
def pytest_runtest_teardown(item: pytest.Item) -> None:
    """Stop a cluster after its last test, to free processor and memory for the others."""
    name = _cluster_of(item)
    _tests_left[name] -= 1
    if not _tests_left[name]:
        _end(name)


def _cluster_of(item: pytest.Item) -> str:
    callspec = getattr(item, "callspec", None)
    return callspec.params.get("cluster_name", "") if callspec else ""


def _end(name: str) -> None:
    if name in _running:
        _running.pop(name)[1].close()
        shared_tools().close()  # some tools leave admin clients open, which would reconnect without end


@pytest.fixture(scope="package")
def clusters(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Callable[[str], MatrixCluster]]:
    """Running clusters by name, started on first use, shared by the tests of a process."""

    def call(name: str) -> MatrixCluster:
        if name not in _running:
            with ExitStack() as stack:
                cluster = stack.enter_context(start_cluster(name, tmp_path_factory.mktemp(name)))
                _running[name] = cluster, stack.pop_all()
        return _running[name][0]

    yield call
    for name in tuple(_running):
        _end(name)


@pytest.fixture(scope="package")
def cluster(cluster_name: str, clusters: Callable[[str], MatrixCluster]) -> MatrixCluster:
    return clusters(cluster_name)


@pytest.fixture(scope="package")
def java_clients() -> Iterator[Callable[[], Java]]:
    """The JVM is started on first use, once in a process."""
    with ExitStack() as at_the_end:
        yield functools.cache(lambda: at_the_end.enter_context(closing(Java())))


@pytest.fixture
def reference(cluster: MatrixCluster, java_clients: Callable[[], Java]) -> Iterator[ReferenceClients]:
    """New for each test: kafka-python keeps a list of brokers that it read while another test had a broker down."""
    with closing(ReferenceClients(cluster, shared_tools, java_clients)) as clients:
        yield clients


@pytest.fixture
def home(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """The folder for the files of a test's commands: contexts in `config`, their journal in `state`."""
    for kind in ("config", "state", "cache"):
        monkeypatch.setenv(f"XDG_{kind.upper()}_HOME", str(tmp_path / kind))
    return tmp_path


@pytest.fixture
def logctl(cluster: MatrixCluster, home: Path) -> Logctl:
    """`logctl("topic", "list", "-o", "json").json`: the command, run against the cluster of the test."""

    def call(
        *arguments: str, stdin: bytes | str = b"", env: Mapping[str, str] | None = None, code: int = 0
    ) -> CommandResult:
        seen = _environment(cluster, env)
        given = stdin.encode() if isinstance(stdin, str) else stdin
        cluster.settle()
        done = run_command(*arguments, stdin=given, env=seen)
        cluster.settle()
        assert done.code == code, f"logctl {' '.join(arguments)} ended with {done.code}:\n{done.out}{done.err}"
        if code in (0, 4):
            hold_to_schema(arguments, done, seen)
        return done

    return call


def _environment(cluster: MatrixCluster, more: Mapping[str, str] | None) -> dict[str, str]:
    """What a command sees: nothing of ours but the cluster's address, and no terminal's width."""
    kept = {name: value for name, value in os.environ.items() if not name.startswith("LOGCTL_")}
    for name in ("COLUMNS", "LINES"):
        kept.pop(name, None)
    return {**kept, "LOGCTL_BOOTSTRAP_SERVER": cluster.bootstrap, **(more or {})}


_numbers = itertools.count(1)


@pytest.fixture
def fresh() -> Callable[[str], str]:
    """`fresh("orders")`: a name that begins so and that nobody has used."""
    return lambda prefix: f"{prefix}-{os.getpid()}-{next(_numbers)}"
