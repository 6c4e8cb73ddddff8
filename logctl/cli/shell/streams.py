"""The standard streams of a command: always open, and safe to write to.

`prepare` is called before anything opens a file. From then on every `print`, by whatever module or library, has the
same rules:

- A closed stream is /dev/null. Its number would otherwise go to the next file or socket that is opened.
- stdout whose reader has gone raises ReaderGone, and stdout that cannot be written (a full disk) raises OutputLost, but
  only once: what is written after that is dropped, so that the interpreter reports no error at its end.
- stderr never raises: a change that is under way does not end because its messages cannot be shown.
- A character that the locale's encoding lacks is written as its escape.
- On Windows the encoding is UTF-8, and a file or a pipe gets the same line ends as on Linux.
"""

from __future__ import annotations

import io
import os
import sys

from logctl.common.system import console

TYPE_CHECKING = False
if TYPE_CHECKING:  # `typing` takes a third of the time of `logctl --version`
    from typing import Any, Final


class ReaderGone(Exception):
    """The process that read stdout has ended: the rest of the output has no use, and that is no failure."""


class OutputLost(Exception):
    """stdout cannot be written. The text is the system's reason: 'No space left on device'."""


def prepare() -> None:
    """Open the closed standard streams, and wrap stdout and stderr as the module's docstring describes."""
    for number in _STREAMS:
        _open_if_closed(number)
    console.prepare()
    if sys.stdin is None:
        sys.stdin = open(os.devnull, encoding="utf-8")  # noqa: SIM115 - it stays open as long as the process
    if sys.stdout is sys.__stdout__:
        sys.stdout = _writer(1, sys.stdout, raises=True)
    if sys.stderr is sys.__stderr__:
        sys.stderr = _writer(2, sys.stderr, raises=False)


_STREAMS: Final = (0, 1, 2)


def _open_if_closed(number: int) -> None:
    try:
        os.fstat(number)
    except OSError:
        # The lowest free number is taken, which is this one: those below it are open.
        os.open(os.devnull, os.O_RDWR)
        os.set_inheritable(number, True)


def _writer(number: int, before: Any, *, raises: bool) -> io.TextIOWrapper:
    if before is None:
        number, encoding, by_line = os.open(os.devnull, os.O_WRONLY), "utf-8", False
    else:
        encoding, by_line = console.output_encoding(before.encoding), before.line_buffering or before.write_through
    buffered = (_RecodedBuffer if number == 1 and console.may_recode_stdout() else _Buffer)(number, raises)
    newline = None if buffered.isatty() else "\n"
    return io.TextIOWrapper(buffered, encoding, errors="backslashreplace", newline=newline, line_buffering=by_line)


class _Buffer(io.BufferedWriter):
    """The buffer of a standard stream, which drops all output after the first error.

    Errors are handled here and not in the raw file: Ctrl-C in Python code below the buffer would discard the count of
    written bytes, and the buffer would write those bytes again.
    """

    def __init__(self, number: int, raises: bool) -> None:
        # Unlike FileIO, `open` gives a Windows console the raw file that writes Unicode.
        super().__init__(open(number, "wb", buffering=0, closefd=False))  # noqa: SIM115
        self._raises = raises
        self._lost = False

    def isatty(self) -> bool:
        return console.is_terminal(self.fileno())

    def write(self, data: Any) -> int:
        if not self._lost:
            try:
                return super().write(data)
            except OSError as error:
                self._fail(error)
        return len(data)

    def flush(self) -> None:
        if not self._lost:
            try:
                super().flush()
            except OSError as error:
                self._fail(error)

    def _fail(self, error: OSError) -> None:
        if isinstance(error, BlockingIOError):
            raise error
        self._lost = True
        if self._raises:
            raise (ReaderGone() if console.is_closed_pipe(error) else OutputLost(error.strerror)) from None


class _RecodedBuffer(_Buffer):
    """The buffer of a pipe that PowerShell may decode with a code page. Warns at the first byte outside ASCII."""

    _has_warned = False

    def write(self, data: Any) -> int:
        if not self._has_warned and not bytes(data).isascii():
            self._has_warned = True
            print(
                "warning: the output is UTF-8 and the console's code page is not, so PowerShell may change characters "
                "outside ASCII; first run: $OutputEncoding = [Console]::OutputEncoding = [Text.UTF8Encoding]::new()",
                file=sys.stderr,
            )
        return super().write(data)


def printed(text: str) -> int:
    """Print the text, and return the exit code of a command that does nothing else."""
    try:
        sys.stdout.write(text)
        sys.stdout.flush()
    except ReaderGone:
        return 0
    except OutputLost as lost:
        print(f"error: {sentence(lost)}", file=sys.stderr)
        return 1
    return 0


def sentence(lost: OutputLost) -> str:
    return f"the output could not be written: {lost}"
