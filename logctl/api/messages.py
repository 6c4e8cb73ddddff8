"""Where the messages go that the shell would print: to a logger, to the caller's callback, and into results."""

from __future__ import annotations

import logging
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager, nullcontext
from importlib import import_module
from typing import Any, Final, NoReturn

from logctl.admin.contexts.session import FrontEnd
from logctl.admin.listings.columns import Column
from logctl.admin.listings.tables import cells, drawn
from logctl.admin.listings.text import neutral_text
from logctl.common.errors import LogctlError, PartialFailure, UsageError
from logctl.common.trace import Tracer, tracers

OnProgress = Callable[[str], object]

_LOGGER: Final = logging.getLogger("logctl.api")
_LOGGER.addHandler(logging.NullHandler())  # without a handler, Python prints warnings to stderr
_TRACE_LOGGER: Final = _LOGGER.getChild("trace")
_TRACER: Final = Tracer(
    lambda line, fields: _TRACE_LOGGER.debug("%s", neutral_text(line), extra=fields),
    lambda: _TRACE_LOGGER.isEnabledFor(logging.DEBUG),
)


def trace_to_logger() -> None:
    """Send the trace of this process's further connections to the logger `logctl.api.trace`."""
    if _TRACER not in tracers:
        tracers.append(_TRACER)


class Messages:
    """The messages of one call."""

    def __init__(self, on_progress: OnProgress | None = None) -> None:
        self.warnings: list[str] = []
        self.notes: list[str] = []
        self._on_progress = on_progress
        self._status = ""

    def front_end(self) -> FrontEnd:
        return FrontEnd(
            ask=refuse_prompt,
            ask_new=refuse_prompt,
            warn=self.warn,
            note=self.print_line,
            waiting=lambda: nullcontext(self.show_status),
        )

    def print_line(self, sentence: str) -> None:
        self.notes.append(sentence)
        self._send(logging.INFO, sentence)

    def warn(self, sentence: str) -> None:
        if sentence not in self.warnings:
            self.warnings.append(sentence)
            self._send(logging.WARNING, sentence, "warning: ")

    def show_status(self, sentence: str, detail: str = "") -> None:
        if sentence != self._status:
            self._status = sentence
            self._send(logging.DEBUG, sentence)

    def _send(self, level: int, sentence: str, prefix: str = "") -> None:
        text = neutral_text(sentence)
        _LOGGER.log(level, "%s", text)
        if self._on_progress is not None:
            self._on_progress(prefix + text)


def refuse_prompt(purpose: str) -> NoReturn:
    hint = "pass api.Secret(VALUE), or the secret's source: env:NAME, file:PATH or keyring:SERVICE/USER"
    raise UsageError("a secret is needed, and the Python API does not prompt", hint, where=purpose)


@contextmanager
def hints_in_tracebacks() -> Iterator[None]:
    """Attach the hint and the failed parts to an error as notes, which a traceback shows."""
    try:
        yield
    except LogctlError as error:
        parts = error.failures if isinstance(error, PartialFailure) else []
        for note in filter(None, [*parts, error.hint and f"hint: {error.hint}"]):
            if note not in getattr(error, "__notes__", ()):
                error.add_note(note)
        raise


def draw_table(columns: Sequence[Column], items: Sequence[Mapping[str, Any]]) -> str:
    """Format a table of a preview."""
    import_module("tabulate")  # `drawn` would import it with stubs in sys.modules, which other threads could see
    return drawn(columns, [[column.title for column in columns], *cells(columns, items)])
