"""The `sh` blocks of docs/guides/streams.md run in an empty folder, and print the lines of its `text` blocks."""

from __future__ import annotations

from support.clusters.apache import QUICK_FLAGS
from support.clusters.engines import started
from support.clusters.stream_libraries import streams_jars
from support.manual import blocks, new_user, unprinted

STOP_APPLICATION = "trap 'kill -9 $(jobs -p) 2> /dev/null || true' EXIT\n"


def test_the_word_count_prints_what_the_page_shows(engine, tmp_path):
    """The test's node, with default settings on a free port, stands in for `logctl up`."""
    streams_jars()  # Maven has the artifacts from here on
    page = blocks("guides/streams.md")
    script = "".join(block.text for block in page if block.language == "sh")  # one shell, because of `$!`
    script = script.removeprefix("logctl up --detach\n").removesuffix("logctl down\n")
    with started(engine, tmp_path / "node") as node, new_user(tmp_path / "home") as shell:
        shell.environment["LOGCTL_BOOTSTRAP_SERVER"] = node.address
        shell.environment["JAVA_TOOL_OPTIONS"] = " ".join(["-Xmx256m", *QUICK_FLAGS])
        done = shell.run(STOP_APPLICATION + script.replace("127.0.0.1:9092", node.address))
        del shell.environment["LOGCTL_BOOTSTRAP_SERVER"]
    assert done.returncode == 0
    assert unprinted("".join(block.shown for block in page), done.stdout) == []
