"""docs/getting-started/tutorial.md on our node and on Apache Kafka: what it shows is what is printed.

A fence `console` is run; `console ours` and `console apache` are run on that cluster only, `console terminal` nowhere.
A line that begins with `$ ` is a command, which ends with 0, with N where `# exits with N` stands behind it, or with
either where that goes on (`# exits with 1 where it is not`). Each line after it is one of those that it prints, with
`...` for what differs, and with any number of blanks between words. What is not logctl is left to the shell. The
cluster of the page, 127.0.0.1:9092, is the cluster of the test.
"""

from __future__ import annotations

import os
import re
import shlex
import subprocess
from collections.abc import Iterator
from pathlib import Path
from typing import NamedTuple

import pytest
from support.clusters.engine_matrix import APACHE, OURS, MatrixCluster, only
from support.command_runner import CommandResult, run_command

PAGE = Path(__file__).parents[3] / "docs/getting-started/tutorial.md"
ADDRESS = "127.0.0.1:9092"


class Example(NamedTuple):
    command: str
    codes: tuple[int, ...]
    shown: tuple[str, ...]


def examples_for(cluster: str) -> Iterator[Example]:
    for where, body in re.findall(r"(?ms)^```console *(\w*)\n(.*?)^```", PAGE.read_text(encoding="utf-8")):
        if where in ("", cluster):
            for part in body.removeprefix("$ ").split("\n$ "):
                first, *shown = part.strip().splitlines()
                command, _, ends = first.partition("   # exits with ")
                code, *sometimes = ends.split() or ["0"]
                yield Example(command, (int(code), *([0] if sometimes else [])), tuple(shown))


@pytest.mark.smoke
@only(OURS, APACHE)
def test_commands_print_what_is_shown(cluster: MatrixCluster, home: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(home)
    # Names of other tests would be suggested for a mistyped one.
    run_command("topic", "delete", "--matching", "[a-z][a-z][-.]*", "-y", "--if-exists", "-b", cluster.bootstrap)
    for group in ("billing", "gr-billing"):
        run_command("group", "delete", group, "-y", "-b", cluster.bootstrap)
    for example in examples_for(cluster.name):
        done = run(example.command.replace(ADDRESS, cluster.bootstrap))
        transcript = f"$ {example.command}\n{done.out}{done.err}"
        assert done.code in example.codes, transcript
        printed = [" ".join(line.split()) for line in (done.out + done.err).splitlines()]
        for line in example.shown:
            assert any(matches(line, one) for one in printed), f"lacks: {line}\n{transcript}"


def test_there_are_thirty_tasks() -> None:
    tasks = re.findall(r"^\*\*(\d+)\. ", PAGE.read_text(encoding="utf-8"), re.MULTILINE)
    assert list(map(int, tasks)) == list(range(1, 31))


def matches(shown: str, printed: str) -> bool:
    pattern = ".*".join(re.escape(part) for part in " ".join(shown.split()).split("..."))
    return re.fullmatch(pattern, printed) is not None


def run(line: str) -> CommandResult:
    """One line of a shell: [SHELL COMMAND |] [NAME=VALUE] logctl WORD... [> FILE]"""
    before, bar, rest = line.rpartition(" | ")
    command, _, file = (rest if bar else line).partition(" > ")
    words = shlex.split(command)
    env = {name: value for name, value in os.environ.items() if not name.startswith(("LOGCTL_", "COLUMNS"))}
    while "=" in words[0]:
        name, _, env[name] = words.pop(0).partition("=")
    given = subprocess.run(["sh", "-c", before], capture_output=True, check=True).stdout if bar else b""
    if words[0] != "logctl":
        subprocess.run(words, check=True)
        return CommandResult(0, b"", "")
    done = run_command(*words[1:], stdin=given, env=env)
    if file:
        Path(file).write_bytes(done.data)
    return done
