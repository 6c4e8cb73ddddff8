"""The causes that are muted."""

from __future__ import annotations

from collections.abc import Sequence

from logctl.tui.data.cluster_state import muted_incidents
from logctl.tui.data.collect import Item
from logctl.tui.screens.causes import CausesView


class MutedCauses(CausesView):
    name = "muted"
    title = "Muted incidents"

    def items(self) -> Sequence[Item]:
        return muted_incidents(self.store)

    def notice(self) -> str:
        return "no current cause is muted"

    def command(self) -> str:
        return "logctl cluster mutes"


VIEW = MutedCauses
