"""The setting metrics.listener: its syntax, and the port that a node chose for port 0."""

from __future__ import annotations

import re
from pathlib import Path
from typing import Final

SETTING: Final = "metrics.listener"
PASSWORD_SETTING: Final = "metrics.password.file"
METRICS_USER: Final = "metrics"
"""The user of every metrics endpoint that has a password."""
PORT_FILE: Final = ".logctl-metrics-port"
"""In a node's first log directory: the port that was chosen for port 0."""
_ADDRESS: Final = re.compile(r"(?:\[([0-9A-Za-z:.%]+)\]|([\w.-]+)):(\d{1,5})", re.ASCII)


def parse_address(text: str) -> tuple[str, int]:
    """Host and port. Raises ValueError with a sentence."""
    found = _ADDRESS.fullmatch(text.strip())
    if found is None or int(found[3]) > 65535:
        raise ValueError(f"{SETTING} must be HOST:PORT with a port up to 65535, such as 127.0.0.1:9404, not {text!r}")
    return found[1] or found[2], int(found[3])


def last_port(log_dir: Path) -> int:
    """The port that the node last chose for port 0. Raises OSError and ValueError."""
    return int((log_dir / PORT_FILE).read_text(encoding="ascii"))
