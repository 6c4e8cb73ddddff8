"""Unpacks the data of a release, and runs the current code on it."""

from __future__ import annotations

import fcntl
import json
import os
import subprocess
import sys
import tarfile
import tempfile
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any, Final

import pytest
from released.shell import STORED_FOLDER
from support.command_runner import CommandResult, run_command

OF_THE_START: Final = {"leader", "leader_epoch", "isr", "offline", "elr", "last_known_elr", "coordinator"}
VARY: Final = {*OF_THE_START, "journal", "documentation"}
"""Fields that are another when nodes have started, in another folder, or as wording improves."""
WITH_PATHS: Final = (
    "*/options.json",
    "*/tls/*.properties",
    "home/*/config/logctl/contexts.yaml",
    "home/*/state/logctl/services/*/*.json",
)


class Opened:
    """A data folder that today's nodes run in. `before`: what commands print before a test has changed anything."""

    def __init__(self, folder: Path, name: str, address: str | None) -> None:
        """Without an address, commands use the current context."""
        self.folder = folder
        self.address = address
        self._data = str(folder / name)
        home = folder / "home" / name
        kept = {name: value for name, value in os.environ.items() if not name.startswith("LOGCTL_")}
        self.env = {**kept, "XDG_CONFIG_HOME": str(home / "config"), "XDG_STATE_HOME": str(home / "state")}
        self._answers = folder / "answers" / name
        self.before: dict[str, Any] = {}

    def __call__(self, *arguments: str, stdin: bytes = b"", bootstrap: bool = True) -> str:
        done = self.run(*arguments, stdin=stdin, bootstrap=bootstrap)
        assert done.code == 0, done
        return str(done.out)

    def run(self, *arguments: str, stdin: bytes = b"", bootstrap: bool = True) -> CommandResult:
        env = {**self.env, "LOGCTL_BOOTSTRAP_SERVER": self.address} if bootstrap and self.address else self.env
        return run_command(*arguments, stdin=stdin, env=env)

    def json(self, *arguments: str) -> Any:
        return json.loads(self(*arguments, "-o", "json"))

    def released(self) -> dict[str, Any]:
        """What the released version printed, by name."""
        return {path.stem: json.loads(path.read_bytes()) for path in sorted(self._answers.iterdir())}

    def changed_answers(self) -> list[str]:
        """Where documents and records, read right after the start, differ from those of the release."""
        changed = []
        for name, answer in self.released().items():
            if "document" in answer:
                changed += differences(answer["document"], self.before[name], name)
            elif _by_partition(answer["records"]) != _by_partition(self.before[name]):
                changed.append(f"{name} were {answer['records']} and are {self.before[name]}")
        return changed

    def start(self, *more: str) -> None:
        keep = "offsets.retention.minutes=2147483647"
        self.local("up", "--detach", "-c", keep, *more)
        for name, asked in self.released().items():
            if "records" in asked:
                lines = self(*asked["arguments"], "-o", "json").splitlines()
                self.before[name] = [json.loads(line) for line in lines]
            else:
                self.before[name] = self.json(*asked["arguments"])

    def stop(self) -> None:
        self.local("down")

    def local(self, *arguments: str) -> None:
        """Runs a command on the data folder."""
        self.spawn(*arguments, "--data", self._data)

    def spawn(self, *arguments: str, **variables: str) -> None:
        """Runs a command in a process of its own, as nodes and services outlive the command that starts them."""
        command = [sys.executable, "-P", "-m", "logctl", *arguments]
        done = subprocess.run(command, env=self.env | variables, capture_output=True, text=True, check=False)
        assert done.returncode == 0, done.stderr


def unpack(release: str, folder: Path) -> None:
    """Settings, contexts, services and client properties hold absolute paths, which are pointed at the folder."""
    with tarfile.open(Path(__file__).with_name(release) / "data.tar.xz") as archive:
        # The filter refuses links to absolute paths. They are the links to data folders, which a start writes again.
        archive.extractall(folder, [entry for entry in archive if not entry.issym()])
    for pattern in WITH_PATHS:
        for path in folder.glob(pattern):
            path.write_bytes(path.read_bytes().replace(STORED_FOLDER, bytes(folder)))


@contextmanager
def opened(release: str, folder: Path, name: str, address: str | None, *more: str) -> Iterator[Opened]:
    with unstarted(release, folder, name, address) as cluster:
        cluster.start(*more)
        yield cluster


@contextmanager
def unstarted(release: str, folder: Path, name: str, address: str | None) -> Iterator[Opened]:
    """Stops the nodes that the caller has started. One run of the tests at a time has the ports."""
    with open(Path(tempfile.gettempdir(), f"logctl-released-{os.getuid()}-{name}"), "w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        unpack(release, folder)
        cluster = Opened(folder, name, address)
        try:
            yield cluster
        finally:
            cluster.stop()


def released_program(release: str, folder: Path) -> dict[str, str]:
    """Extracts a release from the history, and returns the variables with which `python -m logctl` is that release."""
    commit = (Path(__file__).with_name(release) / "commit").read_text().strip()
    script = f'git archive {commit} logctl | tar x -C "$0"'
    subprocess.run(["sh", "-c", script, folder], cwd=Path(__file__).parents[2], capture_output=True, check=False)
    if not (folder / "logctl").exists():
        pytest.skip(f"this checkout lacks commit {commit}")
    return {"PYTHONPATH": str(folder)}


def differences(released: Any, today: Any, path: str) -> Iterator[str]:
    """Values that are missing or others; fields may have been added."""
    if isinstance(released, dict) and isinstance(today, dict):
        for name, value in released.items():
            if name not in VARY:
                yield from differences(value, today.get(name, "missing"), f"{path}.{name}")
    elif isinstance(released, list) and isinstance(today, list) and len(released) == len(today):
        for number, (value, now) in enumerate(zip(released, today, strict=True)):
            yield from differences(value, now, f"{path}[{number}]")
    elif released != today:
        yield f"{path} was {released!r} and is {today!r}"


def _by_partition(records: list[Any]) -> list[Any]:
    """Keeps the order within each partition."""
    return sorted(records, key=lambda record: record["partition"])
