"""The lines around the view: the cluster with its health and the age of the data, where one is, and the keys."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from rich.text import Text

from logctl.admin.listings.cells import counted
from logctl.admin.listings.text import neutral
from logctl.admin.listings.units import duration_text

if TYPE_CHECKING:
    from logctl.tui.app import DashboardApp

_OLD: Final = 3
"""Data is called old after so many intervals."""


def top_text(app: DashboardApp) -> Text:
    """Cluster, health and, to the right, how old the data is and what it costs."""
    cluster = app.cluster
    left = Text(neutral(cluster.label if cluster else app.title), style="bold")
    if cluster is not None and cluster.colour and not cluster.guarded:
        left.stylize(cluster.colour)
    if cluster is not None and cluster.refusal:
        left.append(" read-only", "bold")
    if app.sub_title:
        left.append(f" {app.sub_title}", "bold")
    left.append(f"  {_health_text(app)}")
    right = _age_text(app)
    width = app.size.width - 2
    room = width - right.cell_len - 1
    left.truncate(max(8, room), overflow="ellipsis", pad=True)
    return Text.assemble(left, " ", right)


def _health_text(app: DashboardApp) -> str:
    reading = app.store.reading("health")
    if reading.value is None:
        return app.waits_for if reading.error is None else f"no answer: {neutral(reading.error.message)}"
    facts = reading.value.facts
    findings = sum(item["severity"] != "info" for item in reading.value.items)
    text = f"{facts['verdict']}, {counted(facts['brokers'], 'broker')}, {counted(facts['topics'], 'topic')}"
    return f"{text}, {counted(findings, 'finding')}" if findings else text


def _age_text(app: DashboardApp) -> Text:
    """The age of the rows' source and the requests of its last read."""
    if app.collector.frozen:
        return Text("frozen", style="reverse")
    sources = app.view.sources()
    if not sources:
        return Text()
    reading, age_s = app.store.reading(sources[0].name), app.store.age_s(sources[0].name)
    if age_s is None:
        return Text("reading" if reading.error is None else "not read")
    requests = sum(app.store.reading(source.name).requests for source in sources)
    stale = reading.error is not None or age_s > _OLD * max(sources[0].interval_s * app.collector.pace, 1.0)
    age = f"{duration_text(int(age_s) * 1000)} old" if age_s >= 1 else "now"
    return Text(f"{age}, {counted(requests, 'request')}", style="reverse" if stale else "")


def where_text(app: DashboardApp) -> Text:
    """Breadcrumbs, how many rows there are, filter and sorting; the error of a source that could not be read."""
    path = [place.view for place in app.history[-2:]]
    text = Text(" › ".join([*path, neutral(app.view.heading)]))
    table = app.table
    if table is not None:
        shown = f"{len(table.shown):,}"
        text.append(f"  {shown} of {table.total:,}" if len(table.shown) != table.total else f"  {shown}")
        if table.marks:
            text.append(f", {table.marks} marked")
        if app.filter_text:
            text.append(f"  /{neutral(app.filter_text)}")
        for name, on in (("faults only", app.faults_only), ("all columns", app.wide)):
            if on:
                text.append(f"  {name}")
    problem = _problem(app)
    if problem:
        text.append(f"  {neutral(problem)}", "bold")
    text.truncate(max(1, app.size.width - 2), overflow="ellipsis")
    return text


def _problem(app: DashboardApp) -> str:
    for source in app.view.sources():
        reading = app.store.reading(source.name)
        if reading.error is not None:
            return f"{source.name}: {reading.error.message}"
        if reading.value is not None and reading.value.errors:
            name, reason = next(iter(reading.value.errors.items()))
            more = len(reading.value.errors) - 1
            sentence: str = reason if name in reason else f"{name}: {reason}"
            return f"{sentence}, and {more} more" if more else sentence
    was_read = not app.view.sources() or app.store.age_s(_first(app)) is not None
    if app.table is not None and not app.table.total and was_read:
        return app.view.notice()
    return ""


def _first(app: DashboardApp) -> str:
    sources = app.view.sources()
    return sources[0].name if sources else ""


def hints_text(app: DashboardApp) -> Text:
    """The keys of the view, as far as there is room; '?' shows all."""
    text = Text()
    room = app.size.width - 2 - len("? help")
    for action in app.actions():
        if not (action.key and action.hint):
            continue
        key = action.key.split("|")[0]
        entry = f"{key} {action.title[0].lower()}{action.title[1:]}  "
        if text.cell_len + len(entry) > room:
            break
        text.append(key, "bold")
        text.append(entry[len(key) :], "dim" if app.refusal(action, 1) else "")
    text.append("?", "bold")
    text.append(" help")
    return text
