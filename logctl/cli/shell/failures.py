"""The end of a command: a failure becomes a message and an exit code."""

from __future__ import annotations

import os
from collections.abc import Callable
from contextlib import suppress

from logctl.cli.shell.exits import Exit, exit_code_for
from logctl.cli.shell.output import fail, flush
from logctl.cli.shell.streams import OutputLost, ReaderGone, sentence
from logctl.common.errors import LogctlError, OperationFailed


def exit_code_of(command: Callable[[], int]) -> int:
    """Run the command, flush its output, and return its exit code or that of its failure."""
    try:
        code = _run(command)
        flush()
    except ReaderGone:
        code = Exit.DONE
    except OutputLost as lost:
        fail(OperationFailed(sentence(lost), "free disk space, or redirect the output elsewhere"))
        code = Exit.REFUSED
    except KeyboardInterrupt:
        code = Exit.INTERRUPTED
    return int(code)


def _run(command: Callable[[], int]) -> int:
    try:
        return command()
    except LogctlError as error:
        return _failed(error)
    except (ReaderGone, OutputLost, KeyboardInterrupt):
        raise
    except Exception as error:
        if os.environ.get("LOGCTL_DEBUG") == "1":
            raise
        if isinstance(error, OSError) and error.strerror:
            where = f"{error.filename}: " if error.filename is not None else ""
            return _failed(OperationFailed(f"{where}{error.strerror}"))
        if isinstance(error, MemoryError):
            error.__traceback__ = None  # its frames hold the memory
            hint = "give the command more memory (see `ulimit -v`), or a smaller input"
            return _failed(OperationFailed("logctl ran out of memory", hint))
        kind = type(error).__name__
        return _failed(
            OperationFailed(
                f"unexpected internal error: {kind}: {error}",
                "repeat the command with LOGCTL_DEBUG=1, and report the traceback as a bug",
            )
        )


def _failed(error: LogctlError) -> int:
    with suppress(ReaderGone, OutputLost):
        flush()  # the failure is more useful than the lost output before it
    fail(error)
    return exit_code_for(error)
