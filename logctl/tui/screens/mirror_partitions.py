"""The partitions of a mirror, with their delay and the causes of stops."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Any, Final

from logctl.admin.listings.units import count_text
from logctl.services.mirror.admin.listing import MIRROR_STATUS
from logctl.tui.control.actions import changes, opens_row
from logctl.tui.data.collect import Item
from logctl.tui.read_view import ReadView
from logctl.tui.screens.mirrors import STATE_ROLES
from logctl.tui.view import Detail, Page, field_lines
from logctl.tui.widgets.columns import ALERT, WARNING, TableColumn, all_listed
from logctl.tui.widgets.styled import wrapped

_LEFT_OUT: Final = ("MIRROR", "PARTITIONS", "STOPPED", "PROBLEM", "ADVICE")
_OFFSETS: Final = {"next source offset": "source_offset", "source end": "source_end", "target offset": "target_offset"}


class MirrorPage(ReadView):
    """A view of one mirror."""

    needs = "mirror"
    interval_s = 5.0

    def pages(self) -> Sequence[Page]:
        return [Page(label, f"mirror-{label.lower()}", self.argument) for label in ("Partitions", "Groups", "Account")]


def _to_resume(items: Sequence[Item]) -> Mapping[str, Any]:
    return {"topics": [f"{item['topic']}:{item['partition']}" for item in items], "mirror": items[0]["mirror"]}


def _copies(item: Item) -> tuple[str, str]:
    return "messages", f"{item['target_topic']}:{item['partition']}"


class MirrorPartitionsView(MirrorPage):
    name = "mirror-partitions"
    title = "Partitions of mirror"
    read = "mirror status"
    actions = (
        opens_row("mirror-partitions.records", "Records", _copies),
        changes("mirror-partitions.resume", "Resume", ("mirror", "resume"), _to_resume, "U"),
    )

    def arguments(self) -> Mapping[str, Any]:
        return {"mirror": self.argument, "partitions": True}

    def columns(self) -> Sequence[TableColumn]:
        styles = {
            "STATE": lambda item: STATE_ROLES.get(item["state"], WARNING),
            "CAUSE": lambda item: ALERT if item["cause"] else "",
            "SKIPPED": lambda item: WARNING if item["skipped"] else "",
        }
        return all_listed([column for column in MIRROR_STATUS.columns if column.title not in _LEFT_OUT], styles)

    def faulty(self, item: Item) -> bool:
        return bool(item["cause"] or item["state"] not in STATE_ROLES)

    def detail(self, item: Item, width: int) -> Detail:
        texts = [(item["problem"], ALERT), (item["advice"], "")]
        messages = [line for text, role in texts if text for line in wrapped([(text, role)], width)]
        offsets = [(label, count_text(item[field])) for label, field in _OFFSETS.items()]
        figures = field_lines([("target topic", item["target_topic"]), *offsets], width)
        return Detail(item["name"], [*messages, *figures])

    def notice(self) -> str:
        return f"mirror {self.argument} has no partitions"


VIEW = MirrorPartitionsView
