"""Programs that run on the machines of an inventory, as `python3 -c TEXT ARGUMENT...`.

Each file stands alone and imports only the standard library. A machine's Python may be older than logctl needs, and
logctl must be able to report that, so annotations in newer syntax are quoted.
"""

from __future__ import annotations

from pathlib import Path


def script_text(name: str) -> str:
    """Return the source of the program `name` in this folder."""
    return Path(__file__).with_name(f"{name}.py").read_text(encoding="utf-8")
