"""What a plan amounts to for the operator: bytes and brokers for moves."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from typing import TYPE_CHECKING, Any, Final, NamedTuple

from logctl.admin.listings.units import count_text, size_text
from logctl.admin.wording import counted
from logctl.common.errors import LogctlError
from logctl.tui.widgets.columns import ACCENT, MUTED, WARNING
from logctl.tui.widgets.styled import Line, bar, width_of

if TYPE_CHECKING:
    from logctl.admin.changes.operation import Plan
    from logctl.admin.contexts.session import Session
    from logctl.admin.moves.report import MovesOfPlan

_LOOKUP_TIMEOUT_S: Final = 5.0
_BAR_CELLS: Final = 12


class MoveEffect(NamedTuple):
    moves: MovesOfPlan

    def sentence(self, *, is_done: bool = False) -> str:
        moved, copied = ("moved", "copied") if is_done else ("moves", "copies")
        sizes = self.moves.copied_bytes
        sentence = f"{moved} {counted(len(sizes), 'partition')}, {copied} {size_text(sum(sizes.values()))}"
        if arrived := self.moves.arrived_bytes:
            total = counted(len(arrived) + len(sizes), "partition")
            sentence += f"; {count_text(len(arrived))} of {total} moved earlier"
        return sentence

    def lines(self, width: int, *, is_done: bool = False) -> list[Line]:
        """The totals, then each broker before and after, with a bar for its bytes afterwards where there is room."""
        brokers = self.moves.brokers
        rows: list[list[Line]] = [[[(title, MUTED)] for title in ("BROKER", "REPLICAS", "PREFERRED LEADERS", "SIZE")]]
        rows += [
            [[(str(broker["id"]), "")], *(_before_after(broker, field, text) for field, text in _FIGURES)]
            for broker in brokers
        ]
        widths = [max(map(width_of, column)) + 2 for column in zip(*rows, strict=True)]
        table = [
            [
                span
                for cell, cells in zip(row, widths, strict=True)
                for span in (*cell, (" " * (cells - width_of(cell)), ""))
            ]
            for row in rows
        ]
        most = max((broker["bytes_after"] for broker in brokers), default=0)
        if most and sum(widths) + _BAR_CELLS <= width:
            for line, broker in zip(table[1:], brokers, strict=True):
                line += bar(broker["bytes_after"] / most, _BAR_CELLS)
        return [[(self.sentence(is_done=is_done), WARNING if not is_done else "")], *table]


_FIGURES: Final = (("replicas", count_text), ("leaders", count_text), ("bytes", size_text))


def _before_after(broker: Mapping[str, Any], field: str, text: Callable[[int], str]) -> Line:
    before, after = broker[f"{field}_before"], broker[f"{field}_after"]
    return [(text(before), MUTED)] if before == after else [(f"{text(before)} → ", ""), (text(after), ACCENT)]


def effect_of(session: Session, plan: Plan, resumed: Plan | None = None) -> MoveEffect | None:
    """None for other plans, and where the figures cannot be read: the plan's own preview is complete without them.
    `resumed`: the whole plan, where `plan` is its rest."""
    session = session._replace(deadline=session.deadline.at_most(_LOOKUP_TIMEOUT_S))
    actions = {step.action for step in plan.steps}
    try:
        if "replicas.move" in actions:
            from logctl.admin.moves.report import moves_of_plan

            moves = moves_of_plan(resumed or plan, session, is_resumed=resumed is not None)
            return None if moves is None else MoveEffect(moves)
    except LogctlError:
        pass
    return None
