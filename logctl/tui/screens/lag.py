"""The partitions that a group reads, with its lag in each."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import TYPE_CHECKING, Any, Final

from logctl.admin.groups.share_listing import FIGURE_COLUMNS, WINDOW_COLUMNS, figure_of, figure_texts
from logctl.admin.lag.listing import LAG
from logctl.admin.listings.units import count_text
from logctl.tui.charts.drawing import ChartSet
from logctl.tui.charts.pasts import group_charts
from logctl.tui.control.actions import changes, opens, opens_row
from logctl.tui.data.collect import Item, PolledSource, ReadItems
from logctl.tui.data.past import group_past
from logctl.tui.data.sources import CHANGES, kept, poller, reasons
from logctl.tui.data.sources import LAG as GROUP_LAG
from logctl.tui.read_view import ReadView
from logctl.tui.screens.groups import TARGETS, group_pages, next_record
from logctl.tui.view import Detail, Page, field_lines
from logctl.tui.widgets.columns import ESSENTIAL, TableColumn, listed
from logctl.tui.widgets.verdicts import behind_style, lag_state, verdict_lines, verdict_style

if TYPE_CHECKING:
    from logctl.admin.contexts.session import Session
    from logctl.tui.data.store import ReadingStore

_SHOWN: Final = ("READS", "WRITES", "CATCH-UP", "REASON")
"""Columns that are shown here, and by the shell only with all columns."""
_NOT_OF_QUEUES: Final = ("CLIENT-ID", "MEMBER", "HOST", "METADATA", "UNCOMMITTED-LAG", "WAITS-FOR")
_JUDGEMENT: Final = ("verdict", "diagnosis", "progress", "reason", "remedy", "commit_rate", "produce_rate")
_VERDICT_AGE_MAX_S: Final = 20.0
_SPARE: Final = {
    "REASON": 7, "READS": 6, "WRITES": 6, "CLIENT-ID": 5, "END": 4, "CATCH-UP": 3, "TIME-LAG": 2, "COMMITTED": 1,
    "VERDICT": ESSENTIAL, "WAITING": 1, "IN-FLIGHT": 1, "REDELIVERED": 3, "WINDOW": 4, "FRONT": 5,
}  # fmt: skip


def _places(items: Sequence[Item]) -> list[str]:
    """The partitions as the changes take them: 'orders:0,2'."""
    topics: dict[str, list[str]] = {}
    for item in items:
        topics.setdefault(item["topic"], []).append(str(item["partition"]))
    return [f"{topic}:{','.join(numbers)}" for topic, numbers in topics.items()]


def _reset(items: Sequence[Item]) -> Mapping[str, Any]:
    return {"groups": [items[0]["group"]], "topic": _places(items), **dict.fromkeys((*TARGETS, "to_offset"))}


class LagView(ReadView):
    name = "lag"
    title = "Lag of"
    needs = "group"
    sorted_by = ("LAG", True)
    read = "group lag"
    has_charts = True
    actions = (
        opens_row("lag.messages", "Next record", next_record, "enter|m"),
        opens("lag.members", "Members", "members", "W", "group"),
        changes("lag.reset", "Reset offsets", ("group", "reset"), _reset, "R"),
        changes(
            "lag.delete-offsets",
            "Delete offsets",
            ("group", "delete-offsets"),
            lambda items: {"group": items[0]["group"], "topic": _places(items)},
            "ctrl+d",
        ),
    )

    def __init__(self, store: ReadingStore, argument: str = "") -> None:
        super().__init__(store, argument)
        self.source = PolledSource(f"lag of {argument}", 2.0, self._read)

    def arguments(self) -> Mapping[str, Any]:
        return {"groups": [self.argument]}

    def _read(self, session: Session, visible: Sequence[str]) -> ReadItems:
        view = kept(session, self.source.name, lambda: poller(self.read, **self.arguments(), time=True))(session)
        items = [
            {"name": f"{partition['topic']}-{partition['partition']}", "group": self.argument, **partition}
            for group in view.items
            if group["name"] == self.argument
            for partition in group["partitions"]
        ]
        return ReadItems(items, reasons(view.errors))

    def items(self) -> Sequence[Item]:
        """Until this view has enough samples for a verdict, a partition has the verdict of the list of groups."""
        group = self.store.item(GROUP_LAG.name, self.argument)
        is_recent = group is not None and (self.store.age_s(GROUP_LAG.name) or 0) < _VERDICT_AGE_MAX_S
        judged = {(row["topic"], row["partition"]): row for row in group["partitions"]} if group and is_recent else {}

        def with_verdict(item: Item) -> Item:
            earlier = judged.get((item["topic"], item["partition"])) if item["verdict"] is None else None
            return item if earlier is None else {**item, **{field: earlier.get(field) for field in _JUDGEMENT}}

        return [with_verdict(item) for item in super().items()]

    def columns(self) -> Sequence[TableColumn]:
        styles = {"LAG": behind_style, "TIME-LAG": behind_style, "VERDICT": verdict_style}
        shown, spare, columns = set(_SHOWN), _SPARE, list(LAG.columns)
        if self.layout_key():
            after_lag = [column.title for column in columns].index("LAG") + 1
            columns[after_lag:after_lag] = FIGURE_COLUMNS
            columns = [*(column for column in columns if column.title not in _NOT_OF_QUEUES), *WINDOW_COLUMNS]
            shown = {column.title for column in (*FIGURE_COLUMNS, *WINDOW_COLUMNS)} | {"READS", "WRITES"}
            spare = _SPARE | {"COMMITTED": 3, "END": 7}
        return [
            listed(
                column._replace(
                    wide=column.wide and column.title not in shown,
                    spare=spare.get(column.title, column.spare),
                    cell=lag_state if column.title == "VERDICT" else column.cell,
                ),
                styles.get(column.title, lambda item: ""),
            )
            for column in columns
        ]

    def layout_key(self) -> bool:
        """Whether the group is a share group whose leaders report their windows."""
        return any(map(figure_texts, super().items()))

    def pages(self) -> Sequence[Page]:
        return group_pages(self.argument)

    def detail(self, item: Item, width: int) -> Detail:
        offsets = {"committed": item["committed"], "first offset": item["start"], "end offset": item["end"]}
        fields = [(label, count_text(offset)) for label, offset in offsets.items()]
        texts = {"client": "client_id", "host": "host", "member": "member", "waits for": "waits_for"}
        if item.get("share"):
            fields = [("start offset", fields[0][1]), *fields[1:], ("members", str(figure_of(item, "members")))]
            fields += [(column.title.lower(), str(text)) for column in WINDOW_COLUMNS if (text := column.cell(item))]
        else:
            fields += [(label, item[field]) for label, field in texts.items() if item[field]]
        return Detail(
            f"{item['topic']}:{item['partition']}",
            [*verdict_lines(item, width, self.store.shown_command), *field_lines(fields, width)],
        )

    def charts(self, item: Item) -> ChartSet:
        return group_charts(self.store, self.argument, "Lag of the group")

    def detail_sources(self, item: Item) -> Sequence[PolledSource]:
        return group_past(self.store, self.argument), CHANGES

    def faulty(self, item: Item) -> bool:
        return bool(behind_style(item))

    def notice(self) -> str:
        return "the group has no committed offsets and no assigned partitions"


VIEW = LagView
