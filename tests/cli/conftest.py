"""Fixtures of the shell's tests: a real node, a new topic for each test.

Commands of the `logctl` fixture run in this process, as those of tests/peers/behaviour do. What needs a process (pipes,
signals, terminals, closed file descriptors) is tested with `run` or `command`.
"""

from __future__ import annotations

import itertools
import os
import signal
import subprocess
import sys
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import ExitStack
from functools import partial
from pathlib import Path
from typing import NamedTuple

import pytest
from support.command_runner import run_command
from support.engines import ENGINES, Node, started

from logctl.common.durations import span_ms
from logctl.local import local_nodes

AT_ONCE = {"group.initial.rebalance.delay.ms": "0"}
"""A first member does not wait for others."""


def pytest_generate_tests(metafunc: pytest.Metafunc) -> None:
    """Tests with the fixture `engine` run on logctl, and on Apache Kafka as well when marked `on_both`."""
    if "engine" not in metafunc.fixturenames:
        return
    chosen = metafunc.config.getoption("--engine")
    both = chosen == "both" or (chosen is None and metafunc.definition.get_closest_marker("on_both"))
    names = ENGINES if both else (chosen or "logctl",)
    java = pytest.mark.java, pytest.mark.xdist_group("cli-apache")
    rows = [pytest.param(name, marks=java) if name == "apache" else name for name in names]
    metafunc.parametrize("engine", rows, scope="package")


@pytest.fixture(scope="package")
def engine() -> str:
    raise AssertionError("tests are parametrised with the engine")


@pytest.fixture(scope="package")
def nodes(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Callable[[str], Node]]:
    """Running nodes by engine, started on first use, shared by the tests of a worker."""
    made: dict[str, Node] = {}
    with ExitStack() as at_the_end:

        def call(engine: str) -> Node:
            if engine not in made:
                made[engine] = at_the_end.enter_context(started(engine, tmp_path_factory.mktemp(engine), AT_ONCE))
            return made[engine]

        yield call


@pytest.fixture
def bootstrap(engine: str, nodes: Callable[[str], Node]) -> str:
    return nodes(engine).address


@pytest.fixture
def folder(tmp_path: Path) -> Iterator[Path]:
    """A data folder for `logctl up`; nodes that still run there at the end are killed."""
    yield tmp_path / "data"
    for node in local_nodes.nodes_in(tmp_path / "data"):
        if node.pid is not None:
            os.kill(node.pid, signal.SIGKILL)


class CommandResult(NamedTuple):
    """What a command left behind."""

    code: int
    out: str
    err: str


def environment(bootstrap: str | None, more: Mapping[str, str] | None = None) -> dict[str, str]:
    """The environment of a command: of logctl's variables only the cluster's address."""
    kept = {name: value for name, value in os.environ.items() if not name.startswith("LOGCTL_")}
    named = {} if bootstrap is None else {"LOGCTL_BOOTSTRAP_SERVER": bootstrap}
    return {**kept, **named, **(more or {})}


def command(*arguments: str) -> list[str]:
    return [sys.executable, "-m", "logctl", *arguments]


def run(
    *arguments: str,
    bootstrap: str | None = None,
    stdin: bytes = b"",
    env: Mapping[str, str] | None = None,
) -> CommandResult:
    """One command to its end; stdout and stderr as text. The command is killed a minute after its own --timeout."""
    own_ms = sum(span_ms(value) or 0 for flag, value in itertools.pairwise(arguments) if flag == "--timeout")
    done = subprocess.run(
        command(*arguments), input=stdin, capture_output=True, env=environment(bootstrap, env),
        timeout=60 + own_ms / 1000, check=False,
    )  # fmt: skip
    return CommandResult(done.returncode, done.stdout.decode(), done.stderr.decode())


def run_in_process(
    *arguments: str, bootstrap: str | None = None, stdin: bytes | str = b"", env: Mapping[str, str] | None = None
) -> CommandResult:
    """As `run`, without the cost of starting Python."""
    given = stdin.encode() if isinstance(stdin, str) else stdin
    done = run_command(*arguments, stdin=given, env=environment(bootstrap, env))
    return CommandResult(done.code, done.out, done.err)


Logctl = Callable[..., CommandResult]


@pytest.fixture
def logctl(bootstrap: str) -> Logctl:
    """`logctl("topic", "list")` runs it against the test's node, in this process."""
    return partial(run_in_process, bootstrap=bootstrap)


_numbers = itertools.count(1)


@pytest.fixture
def name(request: pytest.FixtureRequest) -> str:
    """A topic's name that no other test uses."""
    return f"test-{next(_numbers)}-{os.getpid()}"


@pytest.fixture
def topic(logctl: Logctl, name: str) -> str:
    """A topic with one partition."""
    return make_topic(logctl, name)


def make_topic(logctl: Logctl, name: str, *flags: str) -> str:
    done = logctl("topic", "create", name, *flags)
    assert done.code == 0, done.err
    return name


def lines(values: Sequence[object]) -> str:
    return "".join(f"{value}\n" for value in values)
