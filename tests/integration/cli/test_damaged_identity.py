"""`logctl node start` with a damaged meta.properties."""

from __future__ import annotations

from pathlib import Path

import pytest
from support.command_runner import run_command


@pytest.mark.parametrize(("directory", "content"), [("node-1", b"\xff\x00"), ("node-1", b"node.id=x\n"), ("", b"")])
def test_the_start_names_the_damaged_file_and_leaves_it(tmp_path: Path, directory: str, content: bytes) -> None:
    file = tmp_path / "data" / directory / "meta.properties"
    file.parent.mkdir(parents=True)
    file.write_bytes(content)
    refused = run_command("node", "start", "1", "--data", str(tmp_path / "data"), "--detach")
    assert (refused.code, str(file) in refused.err, "backup" in refused.err) == (2, True, True), refused.err
    assert file.read_bytes() == content
