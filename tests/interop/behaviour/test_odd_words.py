"""Odd words to every command that talks to a cluster: whatever is wrong with them is said in a sentence."""

from __future__ import annotations

import os
from collections.abc import Iterator
from pathlib import Path

import pytest
from support.clusters.engine_matrix import APACHE, OURS, MatrixCluster, only
from support.command_runner import run_command

from tools.cli_page import Command, commands, replaced_commands

ODD = (
    (),
    ("nosuch", "x=1"),
    ("--topic", "nosuch:x"),
    ("\N{LATIN SMALL LETTER E WITH ACUTE}\x1b[1m",),
)
OF_THIS_MACHINE = ("logctl up", "logctl down", "logctl engine", "logctl node st", "logctl node format")
LONG = (
    "logctl record perf", "logctl compact watch", "logctl service registry run", "logctl service connect run",
    "logctl sql run", "logctl service flink run", "logctl mirror run", "logctl metrics run",
)  # fmt: skip
TALKING = [one for one in commands() + replaced_commands() if not one.path.startswith((*OF_THIS_MACHINE, *LONG))]


@only(OURS, APACHE)
def test_odd_words_are_answered_in_a_sentence(
    cluster: MatrixCluster, home: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """One test for all of them: so many would cost more than what they try."""
    monkeypatch.chdir(home)  # some words are taken for the name of a file or folder to write
    env = {name: value for name, value in os.environ.items() if not name.startswith("LOGCTL_")}
    env["LOGCTL_BOOTSTRAP_SERVER"] = cluster.bootstrap
    assert not [complaint for one in TALKING for complaint in complaints(one, env)]


def complaints(one: Command, env: dict[str, str]) -> Iterator[tuple[list[str], str]]:
    """What a command did that none may do: fail with anything but a sentence, or print an escape sequence."""
    for words in ODD:
        said = [*one.path.split()[1:], *words, *(["--dry-run"] if one.changes else [])]
        done = run_command(*said, env=env)
        ended_well = done.code == 0 or "error: " in done.err or one.path == "logctl cluster health"
        if not ended_well or done.code not in range(10) or "unexpected internal error" in done.err:
            yield said, done.err
        if "\x1b" in done.out + done.err:
            yield said, "an escape sequence"
