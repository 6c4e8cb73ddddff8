"""The examples of docs/guides/testing.md run as they stand, in Python and in JavaScript."""

from __future__ import annotations

from support.clients import kafkajs
from support.manual import Shell, blocks

PAGE = "guides/testing.md"


def test_python(tmp_path):
    Shell(tmp_path).follow(PAGE)


def test_javascript(tmp_path):
    shell = Shell(tmp_path)
    shell.environment["NODE_PATH"] = str(kafkajs.modules())
    (example,) = [block.text for block in blocks(PAGE) if block.language == "javascript"]
    (shell.folder / "orders.test.js").write_text(example, encoding="utf-8")
    done = shell.run("node --test --test-reporter=tap orders.test.js")
    assert done.returncode == 0
    assert "ok 1 - an order is sent" in done.stdout
