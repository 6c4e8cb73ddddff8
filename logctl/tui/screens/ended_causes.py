"""The incidents that have ended while the dashboard was open."""

from __future__ import annotations

from collections.abc import Sequence

from logctl.tui.data.cluster_state import RESOLVED, shown_incidents, state_of
from logctl.tui.data.collect import Item
from logctl.tui.screens.causes import CausesView


class EndedCauses(CausesView):
    name = "ended"
    title = "Ended incidents"

    def items(self) -> Sequence[Item]:
        return [incident for incident in shown_incidents(self.store) if state_of(incident) == RESOLVED]

    def notice(self) -> str:
        return "this dashboard has seen no incident end in the last 30 minutes"


VIEW = EndedCauses
