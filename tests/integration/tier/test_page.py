"""The `sh` blocks of docs/tiered-storage.md run in an empty folder, and print the lines of their `text` blocks."""

from __future__ import annotations

import re
from pathlib import Path

import pytest
from integration.services.mirror.test_page import run_block
from support.command_runner import run_command
from support.ports import free_ports_in_a_row
from support.waiting import wait_until

PAGE = (Path(__file__).parents[3] / "docs" / "tiered-storage.md").read_text(encoding="utf-8")
BLOCKS = re.findall(r"(?ms)^```sh\n(.*?)^```\n(?:\n```text\n(.*?)^```)?", PAGE)


def unprinted(script: str, shown: str, folder: Path) -> list[str]:
    printed = run_block(script, folder)
    patterns = (".*".join(map(re.escape, " ".join(line.split()).split("..."))) for line in shown.splitlines())
    return [pattern for pattern in patterns if not any(re.fullmatch(pattern, line) for line in printed)]


@pytest.mark.timeout(600)
def test_the_walk_through_prints_what_the_page_shows(tmp_path):
    port = str(free_ports_in_a_row(3))
    try:
        for block, shown in BLOCKS:
            script = block.replace("19092", port)
            if script.startswith("logctl tier status"):  # uploads run in the background
                wait_until(lambda: not unprinted(script, shown, tmp_path), "the uploads")  # noqa: B023
            else:
                assert unprinted(script, shown, tmp_path) == []
    finally:
        run_command("down", "--data", str(tmp_path / "three"))
