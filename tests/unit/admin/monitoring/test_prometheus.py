"""docs/guides/monitoring.md lists every alert."""

from __future__ import annotations

import re
from pathlib import Path

from logctl.services.exporter.admin.alerts import alert_rules

PAGE = (Path(__file__).parents[4] / "docs/guides/monitoring.md").read_text(encoding="utf-8")


def test_the_page_lists_every_alert():
    times = {2: "30 s", 4: "1 min", 20: "5 min"}
    listed = re.findall(r"(?m)^\| `(\w+)` \| (critical|warning) \| .* \| (.*) \|$", PAGE)
    assert listed == [(alert.name, alert.severity, times[alert.waits]) for alert in alert_rules()]
