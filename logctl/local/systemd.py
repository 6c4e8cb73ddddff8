"""The text of a systemd unit that runs a node or a service in the foreground."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Final

_UNIT: Final = """\
[Unit]
Description={description}
Wants=network-online.target
After=network-online.target

[Service]
User={run_as}
{surroundings}ExecStart={command}
Restart=on-failure
RestartSec=2
KillMode=mixed
TimeoutStopSec=300
LimitNOFILE=1048576
UMask=0077

[Install]
WantedBy=multi-user.target
"""


def service_unit(
    description: str, run_as: str, command: str, environment: Mapping[str, str], directory: str | None = None
) -> str:
    """`command` consists of words that `unit_word` has quoted."""
    lines = [f"Environment={unit_word(f'{name}={value}').replace('$$', '$')}\n" for name, value in environment.items()]
    lines += [f"WorkingDirectory={directory.replace('%', '%%')}\n"] if directory else []
    return _UNIT.format(description=description, run_as=run_as, surroundings="".join(lines), command=command)


def unit_word(text: str) -> str:
    """One word of a unit file, in which % and $ have a meaning."""
    text = text.replace("%", "%%").replace("$", "$$")
    if text and not set(text) & set(" \n\t\"'\\;"):
        return text
    return '"' + text.replace("\\", "\\\\").replace('"', '\\"').replace("\n", "\\n") + '"'
