"""--watch where no terminal is: every round in the format that was asked for."""

from __future__ import annotations

import json
import signal
import subprocess

import pytest
import yaml
from support.fixtures.cli import Logctl, command, environment, make_topic


def rounds(bootstrap: str, lines: int, *flags: str) -> list[str]:
    """So many lines of a watch, which is then ended as by Ctrl-C."""
    watching = command("partition", "list", "--watch", "100ms", *flags)
    with subprocess.Popen(watching, stdout=subprocess.PIPE, env=environment(bootstrap), text=True) as running:
        assert running.stdout is not None
        read = [running.stdout.readline() for _ in range(lines)]
        running.send_signal(signal.SIGINT)
        running.stdout.read()
        assert running.wait(30) == 0
    return read


@pytest.fixture
def pair(logctl: Logctl, name: str) -> str:
    return make_topic(logctl, name, "--partitions", "2")


def test_a_table_comes_with_its_time(bootstrap: str, pair: str) -> None:
    said = rounds(bootstrap, 8, pair, "--columns", "partition,leader", "--sort", "-partition")
    assert [line.split() for line in said[1:4]] == [["PARTITION", "LEADER"], [f"{pair}:1", "1"], [f"{pair}:0", "1"]]
    assert said[0].endswith("Z\n")
    assert said[4] > said[0]


def test_csv_has_its_titles_once(bootstrap: str, pair: str) -> None:
    said = rounds(bootstrap, 5, pair, "-o", "csv", "--columns", "partition")
    assert said == ["partition\n", f"{pair}:0\n", f"{pair}:1\n", f"{pair}:0\n", f"{pair}:1\n"]


def test_json_is_a_line_and_yaml_a_document(bootstrap: str, pair: str) -> None:
    first, second = rounds(bootstrap, 2, pair, "-o", "json", "--sort", "-partition")
    assert json.loads(first) == json.loads(second)
    assert [one["partition"] for one in json.loads(first)["partitions"]] == [1, 0]
    begun = "".join(rounds(bootstrap, 5, pair, "-o", "yaml"))
    assert begun.startswith("---\n")
    assert "cluster_id" in yaml.safe_load(begun)


def test_names_are_lines(bootstrap: str, pair: str) -> None:
    assert rounds(bootstrap, 3, pair, "-o", "name") == [f"{pair}:0\n", f"{pair}:1\n", f"{pair}:0\n"]
