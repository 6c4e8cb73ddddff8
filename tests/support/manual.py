"""Runs pages of the manual as a new user would: in an empty folder, with an empty home and `logctl` on the PATH.

Each `sh` block runs in bash and must exit with 0. Exported variables and the working folder carry over. If a `text`
block follows directly, the commands must print each of its lines; `...` stands for any text, and blanks do not count.
A comment on the line before a block, which readers do not see, changes this:

    <!-- test: exit 1 -->           the block exits with this code; `exit 0 1` allows both
    <!-- test: wait -->             the block shows work in the background, and runs until it prints its lines
    <!-- test: exact -->            stdout is the `text` block and nothing else; also as `wait, exact`
    <!-- test: file NAME -->        the block, in any language, is saved under this name
    <!-- test: skip, REASON -->     the block does not run

The ports of the page are replaced by free ports, in commands, files and output.
"""

from __future__ import annotations

import os
import re
import subprocess
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import NamedTuple

from support.ports import free_ports_in_a_row
from support.waiting import wait_until

ROOT = Path(__file__).parents[2]
DOCS = ROOT / "docs"

_BLOCK = re.compile(r"(?ms)^(?:<!-- test: ([^\n]*) -->\n)?```(\w*)\n(.*?)^```\n(?:\n```text\n(.*?)^```)?")
_PORT = re.compile(r"(?<![\w.])([123]?909|808|940)([1-8])(?!\w)")
"""Nodes use 9092, 19092, 29092, 39092 and the next ports; services 8081 to 8088 and 9401 to 9408."""
_UP_WITHOUT_PORT = re.compile(r"\blogctl up\b(?![^\n]*--port)")
_SERVICES = re.compile(r"(?<=--with )[\w,:]+")
_WITH_PORT = {"registry": "registry:8081", "connect": "connect:8083", "flink": "flink:8085", "metrics": "metrics:9408"}


class Block(NamedTuple):
    note: str
    language: str
    text: str
    shown: str


def blocks(page: str) -> list[Block]:
    """Return the fenced blocks of a page, which is named from `docs/`."""
    return [Block(*groups) for groups in _BLOCK.findall((DOCS / page).read_text(encoding="utf-8"))]


def unprinted(shown: str, output: str) -> list[str]:
    """Return the lines of `shown` that match no line of `output`."""
    printed = [" ".join(line.split()) for line in output.splitlines()]
    lines = [" ".join(line.split()) for line in shown.splitlines() if line.strip()]
    patterns = {line: re.compile(".*".join(map(re.escape, line.split("...")))) for line in lines}
    return [line for line, pattern in patterns.items() if not any(map(pattern.fullmatch, printed))]


class Shell:
    """The terminal of a new user."""

    def __init__(self, home: Path) -> None:
        self.folder = home / "work"
        self.folder.mkdir(parents=True)
        self._state = home / "shell-state"
        self._state.touch()
        self._first_ports: dict[str, int] = {}
        self._data_options: set[str] = set()
        foreign = ("LOGCTL_", "XDG_", "PYTEST_", "COLUMNS")
        self.environment = {name: value for name, value in os.environ.items() if not name.startswith(foreign)}
        self.environment |= {f"XDG_{kind}_HOME": str(home / kind.lower()) for kind in ("DATA", "STATE", "CONFIG")}
        self.environment["PATH"] = f"{Path(sys.executable).parent}{os.pathsep}{os.environ['PATH']}"

    def follow(self, page: str) -> None:
        """Run the blocks of a page in order."""
        for block in blocks(page):
            if block.note.startswith("file "):
                (self.folder / block.note.removeprefix("file ")).write_text(self.with_free_ports(block.text))
            elif block.language == "sh" and not block.note.startswith("skip, "):
                self._check(block)

    def run(self, script: str, stderr: int = subprocess.STDOUT) -> subprocess.CompletedProcess[str]:
        """Run commands of a page; by default, both outputs are in `stdout`."""
        self._data_options |= set(re.findall(r"logctl up\b[^\n]*?( --data \S+)", script))
        script = _SERVICES.sub(lambda given: ",".join(_WITH_PORT.get(s, s) for s in given[0].split(",")), script)
        script = self.with_free_ports(_UP_WITHOUT_PORT.sub("logctl up --port 9092", script))
        remember = f"""trap '{{ export -p; printf "cd %q\\n" "$PWD"; }} > "{self._state}"' EXIT"""
        done = subprocess.run(
            ["bash", "-eo", "pipefail", "-c", f'source "{self._state}"; {remember}\n{script}'],
            cwd=self.folder,
            env=self.environment,
            stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE,
            stderr=stderr,
            text=True,
            check=False,
        )
        print(script, done.stdout, done.stderr or "", sep="\n")
        return done

    def with_free_ports(self, text: str) -> str:
        """Replace the ports of the manual; consecutive ports stay consecutive."""

        def replace(port: re.Match[str]) -> str:
            if port[1] not in self._first_ports:
                self._first_ports[port[1]] = free_ports_in_a_row(8)
            return str(self._first_ports[port[1]] + int(port[2]) - 1)

        return _PORT.sub(replace, text)

    def stop_servers(self) -> None:
        """Stop the services and nodes that the pages left running."""
        services = 'for name in $(logctl service list -o name); do logctl service stop "$name" --force; done'
        self.run("\n".join(["set +e", *(f"logctl down{data}" for data in {"", *self._data_options}), services]))

    def _check(self, block: Block) -> None:
        codes = block.note.split()[1:] if block.note.startswith("exit ") else ["0"]
        notes, shown = block.note.split(", "), self.with_free_ports(block.shown)

        def problems() -> list[str]:
            done = self.run(block.text, subprocess.PIPE if "exact" in notes else subprocess.STDOUT)
            wrong_code = [] if str(done.returncode) in codes else [f"exit code {done.returncode}"]
            inexact = ["the output is not exactly as shown"] if "exact" in notes and done.stdout != shown else []
            return wrong_code + inexact + unprinted(shown, done.stdout)

        if "wait" in notes:
            wait_until(lambda: not problems(), block.text, 120)
        else:
            assert problems() == [], block.text


@contextmanager
def new_user(home: Path) -> Iterator[Shell]:
    """Yield a new user's shell, and stop the user's servers afterwards."""
    shell = Shell(home)
    try:
        yield shell
    finally:
        shell.stop_servers()
