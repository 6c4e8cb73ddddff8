"""What a plan amounts to for the operator: records skipped and lag for offsets, bytes and brokers for moves."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from typing import TYPE_CHECKING, Any, Final, NamedTuple

from logctl.admin.listings.units import count_text, size_text
from logctl.admin.wording import counted
from logctl.common.errors import LogctlError
from logctl.tui.widgets.columns import ACCENT, ALERT, GOOD, MUTED, WARNING
from logctl.tui.widgets.styled import Line, Span, bar, width_of

if TYPE_CHECKING:
    from logctl.admin.changes.operation import Plan
    from logctl.admin.contexts.session import Session
    from logctl.admin.moves.report import MovesOfPlan
    from logctl.client.positions import TopicPartition

_LOOKUP_TIMEOUT_S: Final = 5.0
_BAR_CELLS: Final = 12


class OffsetEffect(NamedTuple):
    """Counts of offsets. `lag_before` is None where the groups have no committed offsets."""

    skipped: int
    repeated: int
    lag_before: int | None
    lag_after: int

    def sentence(self, *, is_done: bool = False) -> str:
        return "".join(text for text, _ in self.lines(0, is_done=is_done)[0])

    def lines(self, width: int, *, is_done: bool = False) -> list[Line]:
        spans: list[Span] = []
        if self.skipped:
            spans += [(f"{'skipped' if is_done else 'skips'} {counted(self.skipped, 'record')}", WARNING), (", ", "")]
        if self.repeated:
            spans += [
                (f"{'rewound' if is_done else 'rewinds'} {counted(self.repeated, 'record')}", WARNING),
                (", ", ""),
            ]
        if self.lag_before is None or self.lag_before == self.lag_after:
            return [[*spans, (f"lag {count_text(self.lag_after)}", "")]]
        role = GOOD if self.lag_after < self.lag_before else ALERT
        return [[*spans, (f"lag {count_text(self.lag_before)} → ", ""), (count_text(self.lag_after), role)]]


def offset_effect(session: Session, wanted: Mapping[str, Mapping[TopicPartition, int]]) -> OffsetEffect:
    """The effect of these new offsets by group. The lag is that of all partitions of the groups."""
    from logctl.admin.groups.changes import observe_groups
    from logctl.admin.groups.operations import positions
    from logctl.admin.groups.peek import records_between
    from logctl.client.positions import ranges

    cluster, deadline = session.cluster, session.deadline
    observed = observe_groups(session, tuple(wanted))
    for failure in observed.failures.values():
        raise failure
    before = {(group, place): at for group in wanted for place, at in positions(observed.states.get(group)).items()}
    after = before | {(group, place): at for group, offsets in wanted.items() for place, at in offsets.items()}
    topics = cluster.refresh(deadline, sorted({place[0] for _, place in after})).topics
    existing = {(topic.name, partition.partition_index) for topic in topics for partition in topic.partitions}
    held = ranges(cluster, {place for _, place in after if place in existing}, False, deadline)

    def lag(offsets: Mapping[tuple[str, TopicPartition], int]) -> int:
        known = (pair for pair in offsets.items() if pair[0][1] in held)
        return sum(max(0, held[at].end - max(offset, held[at].first)) for (_, at), offset in known)

    moves = [(key[1], offset, after[key]) for key, offset in before.items() if key[1] in held]
    skipped = records_between(cluster, [(at, max(old, held[at].first), new) for at, old, new in moves], deadline)
    repeated = sum(max(0, old - new) for _, old, new in moves)
    return OffsetEffect(skipped, repeated, lag(before) if before else None, lag(after))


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


PlanEffect = OffsetEffect | MoveEffect


def effect_of(session: Session, plan: Plan, resumed: Plan | None = None) -> PlanEffect | None:
    """None for other plans, and where the figures cannot be read: the plan's own preview is complete without them.
    `resumed`: the whole plan, where `plan` is its rest."""
    session = session._replace(deadline=session.deadline.at_most(_LOOKUP_TIMEOUT_S))
    actions = {step.action for step in plan.steps}
    try:
        if "replicas.move" in actions:
            from logctl.admin.moves.report import moves_of_plan

            moves = moves_of_plan(resumed or plan, session, is_resumed=resumed is not None)
            return None if moves is None else MoveEffect(moves)
        if actions == {"group.set_offsets"} and (wanted := _new_offsets(plan)):
            return offset_effect(session, wanted)
    except LogctlError:
        pass
    return None


def _new_offsets(plan: Plan) -> dict[str, dict[TopicPartition, int]]:
    """Empty for a plan that also removes offsets."""
    from logctl.admin.groups.committed import place

    offsets = {change.resource.name: (change.after or {}).get("offsets", {}) for change in plan.changes}
    if not all(isinstance(offset, int) for group in offsets.values() for offset in group.values()):
        return {}
    return {group: {place(name): offset for name, offset in new.items()} for group, new in offsets.items() if new}
