"""The journal when several processes write to it."""

from __future__ import annotations

import subprocess
import sys

from support.shared.admin_journal import journal

from logctl.admin.journal.journal import Journal

__all__ = ["journal"]

WRITER = """
import sys
from pathlib import Path
from logctl.admin.journal.journal import Journal
journal = Journal(Path(sys.argv[1]))
for number in range(40):
    journal.append({"id": sys.argv[2], "event": "note", "number": number, "filler": "x" * 5000})
"""


def test_several_processes_write_whole_lines(journal: Journal) -> None:
    writers = [subprocess.Popen([sys.executable, "-c", WRITER, str(journal.folder), name]) for name in ("a", "b", "c")]
    assert [one.wait(60) for one in writers] == [0, 0, 0]
    entries = list(journal.entries())
    assert None not in entries
    for name in ("a", "b", "c"):
        assert [one["number"] for one in entries if one is not None and one["id"] == name] == list(range(40))
