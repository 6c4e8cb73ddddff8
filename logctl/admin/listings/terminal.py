"""What the terminal can show."""

from __future__ import annotations

import os
import sys


def shows_only_ascii() -> bool:
    # Python writes UTF-8 in the C locale too.
    return "utf" not in (sys.stdout.encoding or "").lower() or os.environ.get("LC_ALL") in ("C", "POSIX")
