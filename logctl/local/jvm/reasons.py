"""The decisive line in the log of a failed JVM.

Kafka logs the same failure several times while it shuts down, each time wrapped differently. The useful line is the
first error, or the innermost cause in its stack trace.
"""

from __future__ import annotations

import re
from collections.abc import Sequence
from typing import Final

_ERROR_LINE: Final = re.compile(
    r"\b(ERROR|FATAL)\b|^Exception in thread|^Error[: ]|^Unrecognized |^Invalid |OutOfMemoryError"
)
_STACK_LINE: Final = re.compile(r"^\s+(at |\.\.\. )")
_FAILURE_LINE: Final = re.compile(
    r"^(Caused by: |Exception in thread \"[^\"]*\" )?(?P<what>[\w.$]+(Exception|Error)\b.*)"
)


def decisive_line(log: str) -> str:
    """The reason for a failure in a Kafka log; the last line when nothing looks like an error."""
    last = next((line for line in reversed(log.splitlines()) if line.strip()), "")
    return failure_line(log) or last or "the cause is unknown, because the JVM logged nothing"


def failure_line(log: str) -> str | None:
    """The same, or None when nothing looks like an error: a process killed from outside logs no reason."""
    lines = log.splitlines()
    for index, line in enumerate(lines):
        if _ERROR_LINE.search(line):
            return _root_cause(lines, index)
    return None


def _root_cause(lines: Sequence[str], start: int) -> str:
    """Of the stack trace below an error line the innermost failure, else the error line itself."""
    cause = lines[start]
    if cause.startswith("Error occurred during initialization"):  # the JVM's own: the reason is the next line
        return " ".join(lines[start : start + 2])
    for line in lines[start + 1 :]:
        failure = _FAILURE_LINE.match(line)
        if failure:
            cause = failure["what"]
        elif not _STACK_LINE.match(line):
            break
    return cause.strip()
