"""How `local` reports what it does. Nothing in `local` prints or asks."""

from __future__ import annotations

import io
from collections.abc import Callable
from contextlib import AbstractContextManager, nullcontext

from logctl.common.process_log import ProcessLog

ShowLine = Callable[[str], None]


class Reporter:
    """Receives the messages of a start or a stop. This class drops them; a front end overrides its methods."""

    def note(self, message: str) -> None:
        """Take a message for the operator."""

    def warn(self, message: str) -> None:
        self.note(f"warning: {message}")

    def progress(self) -> AbstractContextManager[ShowLine]:
        """Return the context of a wait for nodes. Its value takes the lines of progress."""
        return nullcontext(lambda line: None)

    def download(self, engine: str) -> AbstractContextManager[ShowLine]:
        """Return the context of the download of an engine. Its value takes the name of each file."""
        return nullcontext(lambda name: None)

    def node_log(self, log_format: str) -> ProcessLog:
        """Return the log of a node that runs in the foreground."""
        return ProcessLog(io.StringIO(), log_format)
