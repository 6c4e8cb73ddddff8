"""The verdict on a group or a partition, in words and colours."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from typing import Final

from logctl.admin.groups.share_listing import figure_texts
from logctl.admin.lag.alerts import urgency
from logctl.admin.lag.listing import catch_up_text, time_lag_text
from logctl.admin.lag.words import state_of
from logctl.admin.listings.units import rate_count_text
from logctl.tui.data.collect import Item
from logctl.tui.panes.parts import packed_fields
from logctl.tui.widgets.columns import ALERT, GOOD, MUTED, STRONG, WARNING
from logctl.tui.widgets.styled import Line, wrapped

VERDICT_STYLES: Final[Mapping[str | None, str]] = {
    "stopped": ALERT, "stalled": ALERT, "rewinding": WARNING, "warning": WARNING, "ok": GOOD, None: MUTED,
}  # fmt: skip


def group_rank(group: Item) -> tuple[float, int]:
    """A bad verdict first, then the largest lag; an unknown lag comes last."""
    lag = group["total_lag"]
    return 0 if group["verdict"] is None else urgency(group), -1 if lag is None else lag


def verdict_style(item: Item) -> str:
    """Of the verdict on a group or a partition."""
    return VERDICT_STYLES[item["verdict"]]


def behind_style(item: Item) -> str:
    """Of the lag of a group or a partition that does not keep up."""
    style = verdict_style(item)
    return style if style in (ALERT, WARNING) else ""


def lag_state(item: Item) -> str | None:
    """The verdict on a group or a partition in the words of an operator."""
    word = state_of(item)
    if word == "warning":  # of an earlier recording
        return "falling behind" if (item["produce_rate"] or 0) > (item["commit_rate"] or 0) else word
    return "keeping up" if word == "ok" else word and word.replace("-", " ")


def verdict_lines(item: Item, width: int, shown_command: Callable[[str], str]) -> list[Line]:
    """The whole reason of the verdict on a group or a partition, the rates, and the remedy."""
    state = (lag_state(item) or "lag not assessed yet").capitalize()
    lines = wrapped([(f"{state}: ", f"{verdict_style(item)} {STRONG}"), (item["reason"], "")], width)
    catch_up = catch_up_text(item)
    worst = item["partitions"][0] if item.get("partitions") and behind_style(item) else {}
    figures = {
        "worst": worst.get("lag") and f"{worst['topic']}:{worst['partition']}",
        **figure_texts(item),
        "in repartition topics": item.get("repartition_lag") and f"{item['repartition_lag']:,}",
        "oldest unread": item["time_lag_ms"]
        and ("at least " if item.get("time_lag_is_minimum") else "") + time_lag_text(item),
        "reads": item["commit_rate"] is not None and rate_count_text(item["commit_rate"]),
        "writes": item["produce_rate"] is not None and rate_count_text(item["produce_rate"]),
        "catches up": catch_up not in (None, "-") and state_of(item) != "catching-up" and str(catch_up),
    }
    fields = [(label, (str(text), "")) for label, text in figures.items() if text]
    remedy = wrapped([("remedy ", MUTED), (shown_command(item["remedy"]), "")], width) if item.get("remedy") else []
    return [*lines, *packed_fields(fields, width), *remedy]
