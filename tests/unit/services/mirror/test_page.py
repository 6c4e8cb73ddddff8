"""docs/guides/mirror.md and the other pages about mirrors, checked without running their commands."""

from __future__ import annotations

import re
from pathlib import Path

from logctl.cli.mirror.run_options import merged_options, requested_definition
from logctl.services.mirror.model.progress import StopCause

DOCS = Path(__file__).parents[4] / "docs"
PAGE = (DOCS / "guides/mirror.md").read_text(encoding="utf-8")
BLOCKS = re.findall(r"(?ms)^```(sh|text|yaml)\n(.*?)^```", PAGE)


def test_the_file_of_options_is_valid(tmp_path):
    (path := tmp_path / "mirror.yaml").write_text(dict(BLOCKS)["yaml"])
    definition = requested_definition(merged_options({}, str(path)), "prod", "standby")
    assert (definition.name, definition.topics) == ("prod", ("orders*", "customers"))


def test_the_reference_names_every_cause_of_a_stop():
    reference = (DOCS / "reference/mirror.md").read_text(encoding="utf-8")
    assert [cause.value for cause in StopCause if f"| `{cause.value}` |" not in reference] == []
