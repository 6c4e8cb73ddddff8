"""`record produce --transactional-id` writes its input whole or not at all."""

from __future__ import annotations

import os
import signal
import subprocess
import sys
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from typing import NamedTuple

import pytest
from support.clusters.engine_matrix import ONE_NODE, MatrixCluster
from support.command_runner import CommandResult
from support.waiting import wait_until

Logctl = Callable[..., CommandResult]


class Target(NamedTuple):
    """A topic of three partitions, whose name is the transactional id too."""

    name: str
    logctl: Logctl
    cluster: MatrixCluster

    def produce(self, text: str, *flags: str, code: int = 0) -> str:
        words = ["record", "produce", self.name, "--transactional-id", self.name, *flags]
        return self.logctl(*words, stdin=text, code=code).err

    def values(self, isolation: str = "read_committed") -> list[str]:
        return sorted(self.logctl("record", "consume", self.name, "--isolation", isolation).out.split())

    def await_state(self, state: str) -> None:
        def current() -> str:
            return self.logctl("txn", "describe", self.name, "-o", "json").json["transactions"][0]["state"]

        wait_until(lambda: current() == state, f"the transaction to be {state}")

    @contextmanager
    def producing(self, *flags: str, first: str = "first") -> Iterator[subprocess.Popen[str]]:
        """A process that has written one record, and waits for more input."""
        words = ["record", "produce", self.name, "--transactional-id", self.name, "-b", self.cluster.bootstrap, *flags]
        pipes = {"stdin": subprocess.PIPE, "stderr": subprocess.PIPE}
        with subprocess.Popen([sys.executable, "-m", "logctl", *words], text=True, bufsize=1, **pipes) as process:
            try:
                process.stdin.write(f"{first}\n")
                wait_until(lambda: self.values("read_uncommitted") == ["first"], "the first record")
                yield process
            finally:
                process.kill()


@pytest.fixture
def target(cluster: MatrixCluster, logctl: Logctl, fresh: Callable[[str], str]) -> Target:
    name = fresh("import")
    logctl("topic", "create", name, "--partitions", "3", "--config", "max.message.bytes=1000000")
    return Target(name, logctl, cluster)


LINES = [f"{number}:{number:0100}" for number in range(20_000)]
"""Enough for several batches."""


def test_the_input_is_committed_in_all_partitions(target: Target) -> None:
    summary = target.produce("\n".join(LINES), "-K", ":")
    assert f"20,000 records committed in topic {target.name} (partition 0: offsets 0 to " in summary
    target.await_state("CompleteCommit")
    assert target.values() == [line.partition(":")[2] for line in LINES]


@ONE_NODE
@pytest.mark.parametrize(
    ("last", "code", "message"),
    [("no separator", 2, "line 20002"), ("key:" + "x" * 1_100_000, 1, "input line 20002: partition 0 of")],
    ids=["invalid line", "refused record"],
)
def test_a_bad_last_line_of_a_pipe_aborts_the_records_before_it(
    target: Target, last: str, code: int, message: str
) -> None:
    with target.producing("-K", ":", "-p", "0", first="key:first") as process:  # a file would be checked beforehand
        _, errors = process.communicate("\n".join([*LINES, last]), 120)
        assert process.returncode == code
    assert message in errors
    assert f"the transaction was aborted: no record was committed in topic {target.name}" in errors
    target.await_state("CompleteAbort")
    assert target.values("read_uncommitted")
    assert target.values() == []


@ONE_NODE
@pytest.mark.parametrize(("number", "code"), [(signal.SIGINT, 130), (signal.SIGTERM, -signal.SIGTERM)])
def test_a_signal_aborts(target: Target, number: int, code: int) -> None:
    with target.producing() as process:
        os.kill(process.pid, number)
        assert process.wait(60) == code
        assert "the transaction was aborted" in process.stderr.read()
    target.await_state("CompleteAbort")
    assert target.values() == []


@ONE_NODE
def test_a_second_run_aborts_the_transaction_of_a_killed_run(target: Target) -> None:
    with target.producing():
        pass
    assert target.values() == []
    target.produce("second\n")
    target.await_state("CompleteCommit")
    assert target.values() == ["second"]


@ONE_NODE
def test_a_run_that_a_second_run_has_fenced_fails(target: Target) -> None:
    with target.producing() as process:
        target.produce("second\n")
        errors = process.communicate(timeout=60)[1]
    assert (process.returncode, "another producer has taken the id" in errors) == (1, True), errors
    target.await_state("CompleteCommit")
    assert target.values() == ["second"]


@ONE_NODE
def test_the_transaction_timeout_is_named_as_the_cause(target: Target) -> None:
    with target.producing("--transaction-timeout", "1s") as process:
        target.await_state("CompleteAbort")
        errors = process.communicate("late\n", timeout=60)[1]
    assert process.returncode == 1
    assert "open for longer than the transaction timeout of 1 s" in errors
    assert "give a longer --transaction-timeout" in errors
    assert target.values() == []


@ONE_NODE
def test_the_timeout_stays_within_the_maximum_of_the_cluster(target: Target) -> None:
    assert "at most 600000ms" in target.produce("a\n", "--transaction-timeout", "11m", code=1)
    target.produce("a\n")
    assert target.logctl("txn", "describe", target.name, "-o", "json").json["transactions"][0]["timeout_ms"] == 600_000
