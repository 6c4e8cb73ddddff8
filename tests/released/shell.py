"""Runs the commands of a release, for the scripts that write its data."""

from __future__ import annotations

import json
import os
import subprocess
import sys
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any

KEEP = ("--config", "retention.ms=-1")
SETTINGS = ("offsets.topic.num.partitions=2", "group.initial.rebalance.delay.ms=0")
STORED_FOLDER = b"/released-data"
"""Placeholder in an archive for the folder that it is unpacked in."""


class Shell:
    """Commands of the released version on one cluster."""

    def __init__(self, home: Path, port: int) -> None:
        self.address = f"127.0.0.1:{port}"
        self.env = {
            **os.environ,
            "XDG_CONFIG_HOME": str(home / "config"),
            "XDG_STATE_HOME": str(home / "state"),
            "LOGCTL_BOOTSTRAP_SERVER": self.address,
        }

    def __call__(self, *arguments: str, given: str = "") -> str:
        done = self._run(*arguments, given=given)
        if done.returncode:
            raise SystemExit(f"{' '.join(arguments)}: exit code {done.returncode}\n{done.stderr}")
        return done.stdout

    def code(self, *arguments: str) -> int:
        return self._run(*arguments).returncode

    def _run(self, *arguments: str, given: str = "") -> subprocess.CompletedProcess[str]:
        command = [sys.executable, "-P", "-m", "logctl", *arguments]  # -P: not the logctl of this folder
        return subprocess.run(command, input=given, env=self.env, capture_output=True, text=True, check=False)

    def json(self, *arguments: str) -> Any:
        return json.loads(self(*arguments, "-o", "json"))

    def up(self, data: Path, *more: str) -> None:
        settings = [word for setting in SETTINGS for word in ("-c", setting)]
        self("up", "--data", str(data), "--port", self.address.rpartition(":")[2], "--detach", *settings, *more)

    def save_answers(self, folder: Path, commands: Mapping[str, Sequence[str]]) -> None:
        """Write the JSON output of each command, and the records of each topic."""
        folder.mkdir(parents=True)
        for name, arguments in commands.items():
            found = {"arguments": arguments, "document": self.json(*arguments)}
            (folder / f"{name}.json").write_text(json.dumps(found), encoding="utf-8")
        topics = [topic["name"] for topic in self.json("topic", "list")["topics"] if not topic["internal"]]
        for topic in topics:
            arguments = ("record", "consume", topic)
            records = [json.loads(line) for line in self(*arguments, "-o", "json").splitlines()]
            found = {"arguments": arguments, "records": records}
            (folder / f"records-{topic}.json").write_text(json.dumps(found), encoding="utf-8")
