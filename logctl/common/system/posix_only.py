"""The refusal of what does not run on Windows: nodes, services, and everything that starts them."""

from __future__ import annotations

import sys

from logctl.common.errors import UsageError


def require_posix(subject: str) -> None:
    """Raise UsageError on Windows. `subject` begins the sentence, as "`logctl up`" or "a rehearsal" does."""
    if sys.platform == "win32":
        raise UsageError(f"{subject} needs Linux or macOS: on Windows, use WSL or logctl's container image")
