"""The JSON model of the Grafana dashboard, made from the rows of `panels.py`."""

from __future__ import annotations

import itertools
import json
from collections.abc import Iterator, Sequence
from typing import Any, Final

from logctl.services.exporter.admin.panels import OPEN_ROWS, GrafanaPanel, panel_rows
from logctl.services.exporter.admin.prometheus import with_selection

_SOURCE: Final = {"type": "prometheus", "uid": "${datasource}"}
_GRID_WIDTH: Final = 24
_HEIGHTS: Final = {"stat": 4, "timeseries": 8, "table": 6}
_PER_LINE: Final = {"stat": 8, "timeseries": 3, "table": 2}


def dashboard_text() -> str:
    source = {"type": "datasource", "name": "datasource", "label": "Data source", "query": "prometheus"}
    dashboard = {
        "uid": "logctl",
        "title": "logctl",
        "tags": ["kafka", "logctl"],
        "schemaVersion": 36,
        "editable": True,
        "graphTooltip": 1,
        "refresh": "30s",
        "time": {"from": "now-1h", "to": "now"},
        "templating": {"list": [source, *_variables()]},
        "panels": list(_laid_out()),
    }
    return json.dumps(dashboard, indent=2) + "\n"


def _variables() -> Iterator[dict[str, Any]]:
    """Yield the choices at the top of the dashboard: one cluster, and any number of its topics and groups."""
    several = {"multi": True, "includeAll": True, "allValue": ".*", "current": {"text": "All", "value": "$__all"}}
    choices: tuple[tuple[str, str, dict[str, Any]], ...] = (
        ("cluster", with_selection("label_values(up{@any}, cluster)"), {}),
        ("topic", _expanded("label_values(kafka_topic_partitions{@exporter}, topic)"), several),
        ("group", _expanded("label_values(kafka_consumergroup_members{@exporter}, consumergroup)"), several),
    )
    for name, query, selection in choices:
        fields = {"type": "query", "name": name, "label": name.capitalize(), "datasource": _SOURCE, "query": query}
        yield {**fields, "refresh": 2, "sort": 1, **selection}


def _laid_out() -> Iterator[dict[str, Any]]:
    """Yield the rows and panels. Grafana expects the panels of a collapsed row inside the row, and others after it."""
    top, ids = 0, itertools.count(1)
    for title, panels in panel_rows().items():
        row = {"id": next(ids), "type": "row", "title": title, "gridPos": {"x": 0, "y": top, "w": _GRID_WIDTH, "h": 1}}
        top += 1
        placed = []
        for line in _lines(panels):
            width, height = _GRID_WIDTH // len(line), _HEIGHTS[line[0].kind]
            for column, panel in enumerate(line):
                position = {"x": column * width, "y": top, "w": width, "h": height}
                placed.append({"id": next(ids), **_panel(panel), "gridPos": position})
            top += height
        if title in OPEN_ROWS:
            yield {**row, "collapsed": False, "panels": []}
            yield from placed
        else:
            yield {**row, "collapsed": True, "panels": placed}


def _lines(panels: Sequence[GrafanaPanel]) -> list[list[GrafanaPanel]]:
    """Neighbouring panels of one kind share a line."""
    lines: list[list[GrafanaPanel]] = []
    for panel in panels:
        if not lines or lines[-1][0].kind != panel.kind or len(lines[-1]) == _PER_LINE[panel.kind]:
            lines.append([])
        lines[-1].append(panel)
    return lines


def _expanded(query: str) -> str:
    query = query.replace("@topic", 'topic=~"$topic"').replace("@group", 'consumergroup=~"$group"')
    return with_selection(query.replace("@cluster", "cluster"), 'cluster="$cluster"')


def _panel(panel: GrafanaPanel) -> dict[str, Any]:
    targets = [
        {
            "refId": chr(ord("A") + number),
            "datasource": _SOURCE,
            "expr": _expanded(query),
            "legendFormat": legend,
            "instant": panel.kind != "timeseries",
            "range": panel.kind == "timeseries",
            "format": "table" if panel.kind == "table" else "time_series",
        }
        for number, (legend, query) in enumerate(panel.queries.items())
    ]
    fields = {"type": panel.kind, "title": panel.title, "description": panel.description, "datasource": _SOURCE}
    return {**fields, "targets": targets, **_STYLES[panel.kind](panel)}


def _stat_style(panel: GrafanaPanel) -> dict[str, Any]:
    steps = [{"value": value, "color": colour} for value, colour in panel.colours]
    defaults = {
        "unit": panel.unit,
        "noValue": "-",
        "color": {"mode": "thresholds"},
        "thresholds": {"mode": "absolute", "steps": steps},
        "mappings": [{"type": "special", "options": {"match": "null", "result": {"text": "-", "color": "text"}}}],
    }
    options = {"reduceOptions": {"calcs": ["lastNotNull"]}, "colorMode": "value", "graphMode": "none"}
    return {"fieldConfig": {"defaults": defaults, "overrides": []}, "options": {**options, "textMode": "value"}}


def _graph_style(panel: GrafanaPanel) -> dict[str, Any]:
    custom = {"fillOpacity": 10, "showPoints": "never"}
    defaults = {"unit": panel.unit, "min": 0, "color": {"mode": "palette-classic"}, "custom": custom}
    options = {
        "legend": {"showLegend": True, "displayMode": "list", "placement": "bottom", "calcs": []},
        "tooltip": {"mode": "multi", "sort": "desc"},
    }
    return {"fieldConfig": {"defaults": defaults, "overrides": []}, "options": options}


def _table_style(panel: GrafanaPanel) -> dict[str, Any]:
    """The legend of the panel's only query is the title of the column of values."""
    (legend,) = panel.queries
    columns = {"excludeByName": {"Time": True}, "renameByName": {"Value": legend}}
    return {
        "fieldConfig": {"defaults": {}, "overrides": []},
        "options": {"showHeader": True, "sortBy": [{"displayName": legend, "desc": True}]},
        "transformations": [{"id": "organize", "options": columns}],
    }


_STYLES: Final = {"stat": _stat_style, "timeseries": _graph_style, "table": _table_style}
