"""The getting-started pages work in order on one fresh machine, and print what they show."""

from __future__ import annotations

from support.manual import DOCS, new_user

PAGES = ("install.md", "first-cluster.md", "tutorial.md", "dashboard.md")


def test_the_pages_work_in_order(tmp_path):
    assert set(PAGES) == {page.name for page in DOCS.glob("getting-started/*.md")}
    with new_user(tmp_path) as shell:
        for page in PAGES:
            shell.follow(f"getting-started/{page}")
