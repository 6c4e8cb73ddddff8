"""The logctl commands that messages advise, as their words and the cluster that they are for.

    f"run {Command(t'topic describe {topic}')} first"      run `logctl topic describe orders -C prod` first

Code states no flags that select a cluster. The front end says with `advising` which cluster the operator has selected,
and supplies the flags that reach it again. A command for another cluster names that cluster with `on`.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from contextlib import contextmanager, suppress
from contextvars import ContextVar
from string.templatelib import Interpolation, Template
from typing import Final, Protocol


class AdvisedCluster(Protocol):
    def flags_for(self, words: Sequence[str]) -> Sequence[str]:
        """Return the flags with which the command of these words reaches this cluster."""


selected_cluster: Final = ContextVar[AdvisedCluster | None]("selected_cluster", default=None)
"""Belongs to one thread or task, because a program and the dashboard can use several clusters at once. A thread
that does a part of a command is started with `context=copy_context()`."""


@contextmanager
def advising(cluster: AdvisedCluster | None) -> Iterator[None]:
    """Advise commands for this cluster until the block ends."""
    token = selected_cluster.set(cluster)
    try:
        yield
    finally:
        with suppress(ValueError):  # the block of an abandoned generator may end in any other command or thread
            selected_cluster.reset(token)


class Command:
    """An advised command. `line` is what follows `logctl`. A value in a template is never
    split or read as shell syntax, and a list stands for a word for each of its items. `on`: the cluster, if it is not
    the selected one. In a sentence, the command stands between backticks."""

    def __init__(self, line: str | Template, on: AdvisedCluster | None = None) -> None:
        from logctl.common.system.posix_shell import split

        parts = [line] if isinstance(line, str) else line
        self.words = split("".join(part if isinstance(part, str) else _quoted(part) for part in parts))
        self.cluster = on

    @property
    def flags(self) -> Sequence[str]:
        """The flags with which the command reaches its cluster."""
        cluster = self.cluster or selected_cluster.get()
        return cluster.flags_for(self.words) if cluster else ()

    @property
    def line(self) -> str:
        """The line to paste into the operator's shell. The cluster's flags precede a `--`."""
        from logctl.common.system.shell_words import join

        words = self.words
        end = words.index("--") if "--" in words else len(words)
        line = join(["logctl", *words[:end], *self.flags, *words[end:]])
        # A shell would cut the name at the NUL, and the command would change another resource.
        has_nul = any("\0" in word for word in words)
        return f"# for reference only, do not run (a shell cannot pass a NUL byte): {line}" if has_nul else line

    def __str__(self) -> str:
        return f"`{self.line}`"


def _quoted(part: Interpolation[object]) -> str:
    from logctl.common.system.posix_shell import join

    return join(format(item, part.format_spec) for item in (part.value if type(part.value) is list else [part.value]))
