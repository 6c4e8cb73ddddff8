"""Reads the tables that the dashboard shows for a recording, in a released version and in the current one."""

from __future__ import annotations

from importlib import import_module
from importlib.util import find_spec
from pathlib import Path

from support.dashboard import Dashboard

PACKAGE = "logctl.tui.recordings" if find_spec("logctl.tui.recordings") else "logctl.tui"
VIEWS = {
    "topics": "orders",
    "partitions": "orders:0",
    "brokers": "127.0.0.1",
    "logdirs": "node-1",
    "compaction": "prices",
    "groups": "billing",
    "acls": "User:shop",
    "quotas": "shop",
    "users": "shop",
}
"""View -> a text that the screen shows once the rows are loaded."""


def replayed_rows(recording: Path, view: str) -> list[dict[str, str]]:
    """The cells of each row by column title, at the end of the recording."""
    player = import_module(f"{PACKAGE}.player").RecordingPlayer(import_module(f"{PACKAGE}.recording").load(recording))
    player.play(playing=False)
    player.go_to_share(1.0)
    dash = Dashboard(import_module(f"{PACKAGE}.replay").ReplayApp(player, (view, "")), (200, 16))
    dash.start()
    try:
        dash.wait_for(VIEWS[view])
        if view == "compaction":  # the release listed internal topics there without the key
            dash.press("i")
            dash.wait_for("__consumer_offsets")
        table = dash.app.table
        return [{column.title: column.text(item) for column in table.columns} for item in table.shown]
    finally:
        dash.stop()
