"""Writes docs/pictures: screens of the dashboard, from the running demo."""

import html
import re
from pathlib import Path

from support.dashboard import Dashboard
from support.replayed import running
from support.waiting import wait_until

from logctl.admin.contexts.target import ClusterTarget, resolve_connection
from logctl.admin.journal.journal import written_by
from logctl.sandbox.demo.cluster import demo_cluster
from logctl.tui.app import DashboardApp
from logctl.tui.data.cluster import ShownCluster
from logctl.tui.data.collect import Collector

PICTURES = Path(__file__).parents[1] / "docs/pictures"
_WIDTH, _HEIGHT = 132, 36
_STALL_TIMEOUT_S = 120
_FONT = re.compile(r"@font-face \{.*?\}\s*", re.DOTALL)
"""Fonts of another site; the reader's own will do."""
_TEXT = re.compile(r'<text (class="[^"]*") x="([^"]*)" (y="[^"]*") textLength="([^"]*)"[^>]*>([^<]*[⠁-⣿][^<]*)</text>')
"""A text with Braille characters."""


def _aligned(element: re.Match[str]) -> str:
    """Give each Braille character its own position. Most monospace fonts lack them, and their substitutes are wider."""
    style, x, y, length, escaped = element.groups()
    text = html.unescape(escaped)
    cell = float(length) / len(text)
    return "".join(
        f'<text {style} x="{float(x) + cell * part.start():.1f}" {y}>{html.escape(part[0])}</text>'
        for part in re.finditer(r"[⠁-⣿]|[^⠁-⣿\s]+", text)
    )


def _save(dash: Dashboard, name: str, complete: str) -> None:
    dash.wait_for(complete)
    picture = _FONT.sub("", dash.picture()).replace("<svg ", '<svg xml:space="preserve" ', 1)
    picture = picture.replace(written_by()["by"], "ops@demo")
    (PICTURES / f"{name}.svg").write_text(_TEXT.sub(_aligned, picture), encoding="utf-8")


def _save_past_incident(dash: Dashboard) -> None:
    """Follow the README's incident, and return to the overview."""
    dash.press("3")
    dash.wait_for("billing")
    dash.press("/", *"billing", "enter")
    dash.wait_for("lag began to grow")
    dash.press("shift+left", "shift+left")
    _save(dash, "group", "lag began to grow")
    dash.press("escape", "escape", ":", *"audit", "enter")
    dash.resize(_WIDTH, 20)
    dash.wait_for("logctl audit undo")
    dash.press("j")
    _save(dash, "undo", "logctl quota set")
    dash.resize(_WIDTH, _HEIGHT)
    dash.press("1")


def main() -> None:
    with demo_cluster() as demo:
        demo.add_features()
        demo.wait_for_features()
        target = ClusterTarget(demo.addresses)
        cluster = ShownCluster(target, resolve_connection(target), name="demo")
        app = DashboardApp(cluster, lambda deliver: Collector(cluster.connect, deliver))
        app.title, app.theme = "logctl dash --demo", "textual-dark"
        with running(app, (_WIDTH, _HEIGHT)) as dash:
            _save_past_incident(dash)
            demo.stage("group")
            wait_until(lambda: "is stalled" in dash.text(), "the stall", _STALL_TIMEOUT_S)
            demo.stage("broker")
            dash.wait_for("is down")
            dash.wait_for("is stalled")
            _save(dash, "overview", "2 problems")  # the mirror has a finding until it reconnects
            dash.press("g", "j", "enter")
            _save(dash, "record", "headers  ")
            dash.press("3")
            dash.wait_for("stalled: with unread records")
            dash.press("R")
            _save(dash, "reset", "records again")


if __name__ == "__main__":
    main()
