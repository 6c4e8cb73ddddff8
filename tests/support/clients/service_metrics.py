"""Compares served metrics with docs/reference/metrics.md, and waits for the readiness of a service."""

from __future__ import annotations

import re
from pathlib import Path

from support.clients.scrape import Scrape, get
from support.waiting import wait_until

from logctl import __version__

PATIENCE_S = 120.0
_PAGE = Path(__file__).parents[3] / "docs/reference/metrics.md"
_ROW = re.compile(r"^\| `(\w+)` \| (\w+) \|([\w, ]*)\|", re.MULTILINE)


def documented(*headings: str) -> dict[str, tuple[str, set[str]]]:
    """Return the kind and the labels of each metric in the tables under these headings."""
    sections = dict(part.split("\n", 1) for part in re.split(r"\n#+ ", _PAGE.read_text(encoding="utf-8")))
    rows = [row for heading in headings for row in _ROW.findall(sections[heading])]
    return {name: (kind, set(re.findall(r"\w+", labels))) for name, kind, labels in rows}


def assert_documented(seen: Scrape, *headings: str) -> None:
    """Names, kinds and labels equal the table for every service together with the tables under these headings."""
    served = {
        name: (kind, set(seen.select(f"{name}_count" if kind == "histogram" else name)[0].labels))
        for name, kind in seen.kinds.items()
        if not name.startswith(("process_", "logctl_build_info"))
    }
    assert served == documented("Every service", *headings)
    assert seen.value("process_cpu_seconds_total") > 0
    assert seen.value("logctl_build_info", version=__version__) == 1


def wait_for_readiness(address: str, status: int, text: str = "") -> None:
    """Until `/ready` has the status, and `text` in its sentence. The port may be closed at first."""

    def has_status() -> bool:
        try:
            found, sentence = get(address, "/ready")
        except OSError:
            return False
        return found == status and text in sentence

    wait_until(has_status, f"status {status} and {text!r} at {address}/ready", PATIENCE_S)
