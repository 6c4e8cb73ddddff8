"""The setting metrics.listener: its syntax, and the port of each node of a data folder."""

from __future__ import annotations

import re
from pathlib import Path
from typing import TYPE_CHECKING, Final

from logctl.common.errors import UsageError
from logctl.security.exposure import is_loopback

if TYPE_CHECKING:
    from logctl.local.start_options import StartOptions

SETTING: Final = "metrics.listener"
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


def of_node(options: StartOptions, node_id: int) -> str:
    """The value for a node of a data folder, or an empty text. Unless a node has its own value, node 1 has the folder's
    port, and the others have the next ports. Raises UsageError."""
    text = options.of(node_id).get(SETTING, "")
    if SETTING in options.of_nodes.get(node_id, {}):
        return text
    try:
        port = parse_address(text)[1]
    except ValueError:
        return text  # empty, or refused with the other settings
    own_port = port + node_id - 1
    if own_port > 65535:
        raise UsageError(
            f"node {node_id} would serve metrics on port {own_port}, because node 1 has port {port}; the highest port "
            "is 65535",
            "choose a lower metrics port for node 1 with `logctl up --metrics-port`",
        )
    return f"{text.rpartition(':')[0]}:{own_port}" if port else text


def exposure_remarks(text: str) -> list[str]:
    """For the node's log. `text` is empty or valid."""
    if not text or is_loopback(parse_address(text)[0]):
        return []
    exposure = "is open to other machines: topic and client names are readable without a login"
    return [f"the metrics endpoint at {text} ({SETTING}) {exposure}"]
