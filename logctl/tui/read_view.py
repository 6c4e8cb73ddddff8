"""A view of a registered read, which gives its rows, its columns and its shell command."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from functools import cached_property
from typing import Any, ClassVar

from logctl.admin.catalogue.read_registry import find_read
from logctl.tui.data.collect import PolledSource
from logctl.tui.data.sources import read_source
from logctl.tui.view import ResourceView
from logctl.tui.widgets.columns import TableColumn, all_listed


class ReadView(ResourceView):
    read: ClassVar[str]
    """Noun and verb: 'user list'."""
    interval_s: ClassVar[float] = 10.0

    def arguments(self) -> Mapping[str, Any]:
        """The arguments of the read, by name."""
        return {}

    @cached_property
    def source(self) -> PolledSource:
        return read_source(f"{self.name} {self.argument}".rstrip(), self.interval_s, self.read, **self.arguments())

    def sources(self) -> Sequence[PolledSource]:
        return (self.source,)

    def columns(self) -> Sequence[TableColumn]:
        return all_listed(find_read(self.read).listing.columns)

    def command(self) -> str:
        return find_read(self.read).command_line(self.arguments())
