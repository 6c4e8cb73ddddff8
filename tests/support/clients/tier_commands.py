"""Commands against a node with tiered storage, in the test's process."""

from __future__ import annotations

import os
from pathlib import Path
from typing import Any

from support.clusters.tier import fill_tiered
from support.command_runner import CommandResult, hold_to_schema, run_command
from support.waiting import wait_until


class TierCommands:
    """`logctl("tier status orders")` checks the exit code. The journal lies in `home`."""

    def __init__(self, address: str, home: Path) -> None:
        self.address = address
        self._env = {name: value for name, value in os.environ.items() if not name.startswith("LOGCTL_")}
        self._env |= {f"XDG_{kind.upper()}_HOME": str(home / kind) for kind in ("config", "state", "cache")}
        self._env["LOGCTL_BOOTSTRAP_SERVER"] = address

    def __call__(self, line: str, *more: str, code: int | None = 0) -> CommandResult:
        words = (*line.split(), *more)
        done = run_command(*words, env=self._env)
        assert code in (None, done.code), f"logctl {line} ended with {done.code}:\n{done.out}{done.err}"
        if done.code == 0:
            hold_to_schema(words, done, self._env)
        return done

    def text(self, line: str, code: int = 0) -> str:
        """Both streams."""
        done = self(line, code=code)
        return done.out + done.err

    def tier(self, topic: str, options: str = "") -> dict[str, Any]:
        """The first row of `tier status`."""
        return self(f"tier status {topic} {options} -o json", code=None).json["tiers"][0]

    def fill(self, topic: str, count: int, **layout: Any) -> list[bytes]:
        """As `fill_tiered`, and waits until the sizes and offsets no longer change."""

        def is_settled() -> bool:
            rows = self(f"tier status {topic} --partitions -o json", code=None).json["tiers"]
            return all(not at["backlog_bytes"] and at["local_start_offset"] == at["tiered_end_offset"] for at in rows)

        values = fill_tiered(self.address, topic, count, **layout)
        wait_until(is_settled, f"only the active segments of {topic} to be local")
        return values

    def own_settings(self, topic: str) -> dict[str, str]:
        return self(f"topic describe {topic} -o json").json["topics"][0]["configs"]
