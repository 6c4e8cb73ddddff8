"""Every item of a mirror's source: copied, excluded, or left behind and why."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from functools import cached_property
from typing import TYPE_CHECKING, Any

from logctl.admin.listings.columns import Column, plain
from logctl.admin.listings.units import time_text
from logctl.services.mirror.admin.account_listing import SOURCE_ACCOUNT
from logctl.tui.control.actions import changes
from logctl.tui.data.collect import Item, PolledSource, ReadItems
from logctl.tui.data.sources import poller
from logctl.tui.screens.mirror_partitions import MirrorPage
from logctl.tui.view import Detail, field_lines
from logctl.tui.widgets.columns import ALERT, GOOD, MUTED, WARNING, TableColumn, all_listed
from logctl.tui.widgets.styled import Line, wrapped

if TYPE_CHECKING:
    from logctl.admin.contexts.session import Session


def _to_leave(items: Sequence[Item]) -> Mapping[str, Any]:
    return {"mirror": items[0]["mirror"], "leave": [item["name"] for item in items if item["needs_decision"]] or None}


def _status_role(item: Item) -> str:
    if item["status"] != "left_behind":
        return GOOD if item["status"] == "copied" else MUTED
    return ALERT if item["needs_decision"] else WARNING if item["is_selected"] else MUTED


class MirrorAccountView(MirrorPage):
    name = "mirror-account"
    title = "Account of mirror"
    read = "mirror account"
    interval_s = 30.0
    actions = (changes("mirror-account.failover", "Fail over without these", ("mirror", "failover"), _to_leave, "F"),)

    def arguments(self) -> Mapping[str, Any]:
        return {"mirror": self.argument}

    @cached_property
    def source(self) -> PolledSource:
        return PolledSource(f"{self.name} {self.argument}", self.interval_s, self._read)

    def _read(self, session: Session, visible: Sequence[str]) -> ReadItems:
        """A row is named as --leave names its item. The rows that need a decision come first. Without the source, the
        rows are those of the stored account."""
        from logctl.services.mirror.admin.finding import find_mirror, reachable_source

        is_lost = reachable_source(session, find_mirror(session, self.argument), None) is None
        view = poller(self.read, **self.arguments(), source_lost=is_lost)(session)
        rows = [
            {**row, "mirror": self.argument, "item": row["name"], "name": f"{row['kind']}:{row['name']}"}
            for row in view.items
        ]
        rows.sort(key=lambda row: (not row["needs_decision"], not self.faulty(row)))
        return ReadItems(rows, facts={name: view.extra[name] for name in ("counts", "missing", "stored_ms")})

    def columns(self) -> Sequence[TableColumn]:
        own = {"NAME": plain("NAME", "item"), "REASON": Column("REASON", lambda item: item["rule"] or item["reason"])}
        columns = [own.get(column.title, column) for column in SOURCE_ACCOUNT.columns if not column.prose]
        columns = sorted((column for column in columns if column.title != "RULE"), key=lambda c: c.title != "NAME")
        return all_listed(columns, {"STATUS": _status_role})

    def faulty(self, item: Item) -> bool:
        return bool(item["status"] == "left_behind" and item["is_selected"])

    def internal(self, item: Item) -> bool:
        return bool(item["reason"] == "internal")

    def summary(self) -> Sequence[Line]:
        counts, missing, stored_ms = (
            self.store.fact(self.source.name, name) for name in ("counts", "missing", "stored_ms")
        )
        if counts is None:
            return ()
        copied, excluded, left, internal = (
            sum(kind[name] for kind in counts) for name in ("copied", "excluded", "left_behind", "internal")
        )
        totals = [(f"{copied:,} copied, {excluded:,} excluded, {left - internal:,} left behind", MUTED)]
        lines = [[*totals, (f", {missing:,} of them selected and with data" * bool(missing), ALERT)]]
        if stored_ms is not None:
            lines.append([(f"source not reached: what was left behind at {time_text(stored_ms)}", WARNING)])
        if unlisted := [f"{kind['kind']}s" for kind in counts if kind["unlisted"]]:
            lines.append([(f"not listed in full: {', '.join(unlisted)}", MUTED)])
        return lines

    def detail(self, item: Item, width: int) -> Detail:
        texts = [(item["problem"], _status_role(item)), (item["advice"], "")]
        messages = [line for text, role in texts if text for line in wrapped([(text, role)], width)]
        fields = {
            "status": item["status"],
            "rule": item["rule"],
            "group type": item["group_type"],
            "offsets in uncopied topics": ", ".join(item["uncopied_topics"]),
        }
        return Detail(item["name"], [*messages, *field_lines([pair for pair in fields.items() if pair[1]], width)])

    def notice(self) -> str:
        return f"the account of mirror {self.argument} names no item"


VIEW = MirrorAccountView
