"""The refusal of what does not run on Windows: nodes, services, and everything that starts them."""

from __future__ import annotations

import sys
from typing import Final

from logctl.common.errors import UsageError

IS_POSIX: Final = sys.platform != "win32"
NO_CLUSTER_HINT: Final = (
    f"{'start a node with `logctl up`, or ' if IS_POSIX else ''}name a cluster with -b HOST:PORT or -C CONTEXT"
)


def require_posix(subject: str) -> None:
    """Raise UsageError on Windows. `subject` begins the sentence, as "`logctl up`" or "a rehearsal" does."""
    if not IS_POSIX:
        raise posix_refusal(subject)


def posix_refusal(subject: str) -> UsageError:
    return UsageError(f"{subject} needs Linux or macOS: on Windows, use WSL or logctl's container image")
