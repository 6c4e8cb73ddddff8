"""Quotes the error with which a node's process on another machine has ended."""

from __future__ import annotations

import re
from contextlib import suppress
from typing import Final

from logctl.admin.contexts.inventory import RemoteHost
from logctl.admin.remote.events import RemoteOutput
from logctl.admin.remote.nodes import RemoteNodes
from logctl.common.errors import LogctlError
from logctl.local.node_faults import last_error_in

_LINES: Final = 200
_TIMEOUT_S: Final = 10.0
_JOURNAL_PREFIX: Final = re.compile(r"^\d{4}-\S+ \S+ [^\s\[]+\[\d+\]: ", re.MULTILINE)


def with_fatal_line(message: str, nodes: RemoteNodes, host: RemoteHost) -> str:
    """Returns the message with the last error of the node's log, if the log can be read and has an error."""
    log = ""
    with suppress(LogctlError):
        events = nodes.read_log([host.name], lines=_LINES, timeout_s=_TIMEOUT_S)
        log = "".join(event.text for event in events if isinstance(event, RemoteOutput) and event.stream == "stdout")
    error = last_error_in(_JOURNAL_PREFIX.sub("", log))
    return f"{message}; the last error in its log is: {error}" if error else message
