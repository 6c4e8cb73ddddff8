"""The hosted workflows."""

from pathlib import Path


def test_the_newest_python_gets_no_pinned_versions():
    """A pinned version may have no wheel for a Python that was released after it."""
    workflows = Path(__file__).parents[2] / ".github" / "workflows"
    assert "PIP_CONSTRAINT" not in (workflows / "newest.yml").read_text("utf-8")
