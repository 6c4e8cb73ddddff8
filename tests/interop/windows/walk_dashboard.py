"""Opens every view of the dashboard without a terminal: `python walk_dashboard.py CONTEXT TOPIC GROUP`.

Prints each view's screen and the errors of its reads as JSON.
"""

import json
import sys
from importlib import import_module
from pathlib import Path

sys.path.append(str(Path(__file__).parents[2]))

from support.dashboard import dashboard

from logctl.admin.changes.registry import changes
from logctl.tui.view import view_class
from logctl.tui.views import VIEWS


def load_modules():
    """Import the modules of health and of the commands. Under Wine that can take longer than a read's timeout."""
    import_module("logctl.admin.health.causes.incident_log")
    import_module("logctl.tui.data.health_feed")
    list(changes())
    for view in VIEWS:
        view_class(view)


def visit(dash, view, argument):
    def readings():
        return [dash.app.store.reading(source.name) for source in dash.app.view.sources()]

    dash.press("colon")
    dash.burst(*f"{view} {argument}".strip(), "enter")
    dash.wait_until(lambda: type(dash.app.view) is view_class(view), f"the view {view}")
    dash.wait_until(lambda: all(reading.read_s or reading.error for reading in readings()), f"the reads of {view}")
    dash.press("down")
    return {"screen": dash.text(), "errors": [reading.error.message for reading in readings() if reading.error]}


if __name__ == "__main__":
    context, topic, group = sys.argv[1:]
    names = {None: "", "topics": topic, "groups": group, "brokers": "1"}
    load_modules()
    with dashboard("", context=context) as dash:
        arguments = {view: names.get(entry.named_in.get("")) for view, entry in VIEWS.items()}
        seen = {view: visit(dash, view, argument) for view, argument in arguments.items() if argument is not None}
    print(json.dumps(seen))
