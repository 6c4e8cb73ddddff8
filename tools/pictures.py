"""Writes docs/pictures: screens of the dashboard, from the running demo."""

import re
import time
from pathlib import Path

from support.dashboard import Dashboard
from support.replayed import running

from logctl.admin.contexts.target import ClusterTarget, resolve_connection
from logctl.sandbox.demo.cluster import demo_cluster
from logctl.tui.app import DashboardApp
from logctl.tui.data.cluster import ShownCluster
from logctl.tui.data.collect import Collector

PICTURES = Path(__file__).parents[1] / "docs/pictures"
_GRAPH_FILLS_S = 60
_FONT = re.compile(r"@font-face \{.*?\}\s*", re.DOTALL)
"""Fonts of another site; the reader's own will do."""


def _save(dash: Dashboard, name: str, complete: str) -> None:
    dash.wait_for(complete)
    picture = _FONT.sub("", dash.picture()).replace("<svg ", '<svg xml:space="preserve" ', 1)
    (PICTURES / f"{name}.svg").write_text(picture, encoding="utf-8")


def main() -> None:
    with demo_cluster() as demo:
        demo.add_features()
        demo.wait_for_features()
        target = ClusterTarget(demo.addresses)
        cluster = ShownCluster(target, resolve_connection(target), name="demo")
        app = DashboardApp(cluster, lambda deliver: Collector(cluster.connect, deliver))
        app.title, app.theme = "logctl dash --demo", "textual-dark"
        with running(app, (120, 32)) as dash:
            demo.stage("group")
            time.sleep(_GRAPH_FILLS_S)
            demo.stage("broker")
            dash.wait_for("is down")
            dash.wait_for("is stalled")
            _save(dash, "overview", "2 problems")  # the mirror has a finding until it reconnects
            dash.press("g", "j", "enter")
            _save(dash, "record", "headers  ")
            dash.press("3")
            dash.wait_for("Stalled: ")
            dash.press("R")
            _save(dash, "reset", "lag ")


if __name__ == "__main__":
    main()
