"""The groups that read a topic, each with its lag in that topic."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import TYPE_CHECKING, Any, Final

from logctl.admin.lag.listing import TIME_LAG_COLUMN, topic_lag_text
from logctl.admin.lag.verdict import SEVERITY
from logctl.admin.lag.words import word_of
from logctl.admin.listings.columns import Column, count, frequency, plain
from logctl.client.names import check_name
from logctl.common.system import shell_words
from logctl.tui.charts.drawing import ChartSet
from logctl.tui.charts.pasts import group_charts
from logctl.tui.control.actions import changes, opens, opens_row
from logctl.tui.data.collect import Item, PolledSource, ReadItems
from logctl.tui.data.past import group_past
from logctl.tui.data.sources import CHANGES, kept, poller, reasons
from logctl.tui.screens.groups import TARGETS, next_record
from logctl.tui.screens.topic_page import TopicPage, summary_source
from logctl.tui.view import Detail, PaneTable
from logctl.tui.widgets.columns import ESSENTIAL, TableColumn, listed
from logctl.tui.widgets.styled import wrapped
from logctl.tui.widgets.verdicts import behind_style, lag_state, verdict_style

if TYPE_CHECKING:
    from logctl.admin.contexts.session import Session
    from logctl.tui.data.store import ReadingStore

_LAG: Final = count("LAG", "lag")._replace(cell=topic_lag_text, is_minimum=lambda row: row.get("lag_is_minimum"))
_PARTITION_COLUMNS: Final = (
    listed(plain("PARTITION", "partition", number=True)),
    listed(count("COMMITTED", "committed")),
    listed(count("END", "end", spare=2)),
    listed(count("LAG", "lag"), behind_style),
    listed(Column("VERDICT", lag_state), verdict_style),
    listed(plain("CLIENT-ID", "client_id", spare=1)),
)


def reader_item(group: Item, topic: str) -> Item | None:
    """A group of `group lag` reduced to one topic, its worst partition first; None if it does not read the topic."""
    partitions = [partition for partition in group["partitions"] if partition["topic"] == topic]
    if not partitions:
        return None
    partitions.sort(key=lambda partition: (-SEVERITY[word_of(partition)], -(partition["lag"] or 0)))

    def known(field: str) -> list[Any]:
        return [partition[field] for partition in partitions if partition[field] is not None]

    is_minimum = any(
        row["lag"] is None and (row["log_end"] is None or row["log_end"] != row["start"]) for row in partitions
    )
    return {
        "name": group["name"],
        "topic": topic,
        "state": group["state"],
        "members": len(set(known("member"))),
        "lag": sum(known("lag")) if known("lag") else None,
        "lag_is_minimum": is_minimum,
        "time_lag_is_minimum": is_minimum,
        "time_lag_ms": max(known("time_lag_ms"), default=None),
        "time_lag_is_estimate": max(partitions, key=lambda row: row["time_lag_ms"] or 0).get("time_lag_is_estimate"),
        "commit_rate": sum(known("commit_rate")) if known("commit_rate") else None,
        "verdict": partitions[0]["verdict"],
        "reason": partitions[0]["reason"],
        "partitions": partitions,
    }


def _reset(items: Sequence[Item]) -> Mapping[str, Any]:
    return {"groups": [item["name"] for item in items], "topic": [items[0]["topic"]], **dict.fromkeys(TARGETS)}


class ReadersView(TopicPage):
    name = "readers"
    title = "Groups that read"
    needs = "topic"
    sorted_by = ("LAG", True)
    has_charts = True
    actions = (
        opens("readers.lag", "Open the group", "lag", "enter"),
        opens_row("readers.messages", "Next record", lambda item: next_record(item["partitions"][0]), "m"),
        opens("readers.members", "Members", "members", "W"),
        changes("readers.reset", "Reset offsets", ("group", "reset"), _reset, "R"),
    )

    def __init__(self, store: ReadingStore, argument: str = "") -> None:
        super().__init__(store, argument)
        check_name(argument)
        self.topic = argument

    def sources(self) -> Sequence[PolledSource]:
        return (PolledSource(f"readers of {self.argument}", 5.0, self._read), summary_source(self.argument))

    def _read(self, session: Session, visible: Sequence[str]) -> ReadItems:
        view = kept(session, "lag of readers", lambda: poller("group lag"))(session)
        items = (reader_item(group, self.argument) for group in view.items)
        return ReadItems([item for item in items if item is not None], reasons(view.errors))

    def columns(self) -> Sequence[TableColumn]:
        return [
            listed(plain("GROUP", "name")),
            listed(plain("STATE", "state", spare=3)),
            listed(count("MEMBERS", "members", spare=2)),
            listed(_LAG, behind_style),
            listed(TIME_LAG_COLUMN._replace(spare=1), behind_style),
            listed(frequency("READS", "commit_rate", spare=4)),
            listed(Column("VERDICT", lambda row: lag_state(row["partitions"][0]), spare=ESSENTIAL), verdict_style),
            listed(plain("REASON", "reason", spare=5))._replace(least=30),
        ]

    def detail(self, item: Item, width: int) -> Detail | None:
        reason = f"partition {item['partitions'][0]['partition']}: {item['reason']}"
        lines = wrapped([(reason, behind_style(item))], width) if item["reason"] else []
        return Detail(item["name"], lines, [PaneTable(_PARTITION_COLUMNS, item["partitions"])])

    def charts(self, item: Item) -> ChartSet:
        return group_charts(self.store, item["name"], "Lag in all topics")

    def detail_sources(self, item: Item) -> Sequence[PolledSource]:
        return group_past(self.store, item["name"]), CHANGES

    def faulty(self, item: Item) -> bool:
        return bool(behind_style(item))

    def notice(self) -> str:
        return f"no consumer group that you may see reads topic {self.argument}"

    def command(self) -> str:
        return shell_words.join(["logctl", "group", "lag", "--topic", self.argument])


VIEW = ReadersView
