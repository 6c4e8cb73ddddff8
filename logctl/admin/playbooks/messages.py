"""The markup of a playbook's messages: a logctl command between backticks is advised for the run's cluster."""

import re
from contextlib import suppress

from logctl.common.advice import Command
from logctl.common.errors import UsageError
from logctl.common.system import shell_words

_SELECTING = frozenset({"-C", "--context", "-b", "--bootstrap", "--bootstrap-server"})


def with_commands(message: str) -> str:
    """Return the message with the cluster's flags in each command. A command that names a cluster, or has a pipe or a
    redirection, stays as it is."""
    return re.sub(r"`logctl\s([a-z][^`|&;<>]*)`", _advised, message)


def _advised(marked: re.Match[str]) -> str:
    with suppress(UsageError):  # a quotation mark is not closed
        command = Command(marked[1])
        if command.flags and _SELECTING.isdisjoint(word.partition("=")[0] for word in command.words):
            before, dashes, after = marked[1].partition(" -- ")
            return f"`logctl {before} {shell_words.join(command.flags)}{dashes}{after}`"
    return marked[0]
