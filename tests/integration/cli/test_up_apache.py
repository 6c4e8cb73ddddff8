"""`logctl up --engine` and `--nodes`: the cases that need no Apache Kafka."""

from __future__ import annotations

from pathlib import Path

import pytest
from support.fixtures.cli import run
from support.shared.cli_up_apache import data, up

__all__ = ["data"]


# -- without a JVM -----------------------------------------------------------------------------------------------------


@pytest.mark.parametrize(
    ("flags", "says"),
    [
        (("--nodes", "0"), "error: --nodes 0: a cluster has at least one node"),
        (("--nodes", "10", "--detach"), "error: --nodes 10: the bundled engine runs 1 to 9 nodes"),
        (("--heap", "1g"), "error: --heap applies only to Apache Kafka nodes\nhint: add --engine apache"),
        (("--engine", "redpanda"), "error: --engine must be logctl or apache, not 'redpanda'"),
        (("--engine", "apache", "--nodes", "0"), "error: --nodes 0: a cluster has at least one node"),
        (("--engine", "apache", "--ephemeral"), "error: --ephemeral works only with logctl's own broker"),
        (("--engine", "apache", "-c", "num.partition=1"), "error: -c num.partition: there is no setting"),
    ],
)
def test_flags_that_do_not_go_together_change_nothing(data: Path, flags: tuple[str, ...], says: str) -> None:
    more = ("--data", str(data)) if "--ephemeral" not in flags else ()
    done = run("up", *more, *flags)
    assert (done.code, done.err[: len(says)]) == (2, says)
    assert not data.exists()


def test_one_node_of_the_bundled_engine_may_be_asked_for(data: Path) -> None:
    assert up(data, "--nodes", "1", "--port", "0", "--detach").code == 0
    assert run("down", "--data", str(data)).code == 0


def test_a_node_that_there_is_not_is_neither_started_nor_stopped(data: Path) -> None:
    for verb in ("start", "stop"):
        done = run("node", verb, "2", "--data", str(data))
        assert (done.code, f"there is no node 2 in {data}" in done.err) == (2, True)
    assert run("node", "start").code == 2
