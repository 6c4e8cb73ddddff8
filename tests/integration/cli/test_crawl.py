"""The examples in the help end without an internal error, and each offered output format parses."""

import pytest
from support.exploring.crawler import crawl
from support.exploring.scene import running_scene


@pytest.mark.timeout(1200)
@pytest.mark.parametrize("tries_options", [False, True], ids=["formats", "options"])
def test_commands(tmp_path, tries_options):
    with running_scene(tmp_path) as scene:
        faults, parsed = scene.explore(crawl, tries_options)
    print(len(parsed), "commands:", ", ".join(parsed))
    assert not faults, "\n".join(faults)
    assert {"topic delete", "group lag", "state plan", "audit undo", "playbook rollback", "schema list"} <= set(parsed)
    assert len(parsed) >= 100
