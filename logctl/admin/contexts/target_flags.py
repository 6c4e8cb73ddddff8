"""Adds the flags that selected a cluster to a suggested command."""

from __future__ import annotations

import re
from typing import Final

from logctl.admin.contexts.target import ClusterTarget
from logctl.common.system import shell_words

_CLUSTER_FLAGS: Final = frozenset({"-C", "--context", "-b", "--bootstrap", "--bootstrap-server"})


def command_for(target: ClusterTarget, command: str) -> str:
    """Return the logctl command with the target's flags, so that the pasted command reaches the same cluster. A
    command that names a cluster is returned unchanged."""
    words = shell_words.split(command)
    end = words.index("--") if "--" in words else len(words)
    if any(word.partition("=")[0] in _CLUSTER_FLAGS for word in words[:end]):
        return command
    flags = target.flags_for(words[1:])
    return shell_words.join([*words[:end], *flags, *words[end:]]) if flags else command


def with_commands_for(target: ClusterTarget, text: str) -> str:
    """Return the text with the target's flags in each logctl command that stands between backticks."""
    return re.sub(r"`(logctl [^`]+)`", lambda found: f"`{command_for(target, found[1])}`", text)
