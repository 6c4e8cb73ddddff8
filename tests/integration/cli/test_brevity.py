"""The preview and the result of each usual change fit a terminal of 80 by 24, and give each figure once."""

import math
from types import SimpleNamespace

from support.clusters.node import running_node
from support.command_runner import run_command

SETTINGS = {
    "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    "super.users": "User:ANONYMOUS",
}
PLAYBOOK = """
name: keep
description: Keeps orders longer.
steps:
  - change: config set
    with: {topic: [orders], settings: {retention.ms: 40d}}
"""
CHANGES = {
    "topic create payments --partitions 6 -c retention.ms=3d": "partitions",
    "config set --topic orders retention.ms=30d": "30 d",
    "topic alter payments --partitions 17 -c segment.bytes=64MiB": "64.0 MiB",
    "group reset billing --topic orders --to-latest": "",
    "group reset billing --topic orders --shift-by -1000": "",
    "audit undo last": "",
    "group reset billing --topic orders:0 --to-offset 317": "317",
    "group clone-offsets billing canary": "317",
    "group reset billing --topic orders --by-duration 1h": "1 h ago",
    "group delete canary": "",
    "acl preset consumer --principal User:billing --topic shop. --group billing --pattern prefixed": "",
    "acl revoke --principal User:billing --topic shop.orders --allow access-kept": "stays allowed",
    "acl preset streams totals --principal User:shop --input-topic orders --output-topic payments --exactly-once": "",
    "acl revoke --principal User:billing": "",
    "quota set --client nightly producer_byte_rate=3MiB": "MiB/s",
    "playbook run keep.yaml": "40 d",
    "topic trim orders --before 0s": "the time is read as",
    "topic delete orders": "",
}
"""A command, and a text that its preview and its result each have exactly once."""


def test_usual_changes_fit_the_screen_and_repeat_nothing(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr("logctl.cli.shell.output.terminal_width", lambda: 80)
    monkeypatch.setattr("logctl.cli.shell.change._shares_destination", lambda: True)
    monkeypatch.setattr("logctl.cli.shell.progress.sys", SimpleNamespace(stderr=SimpleNamespace(isatty=lambda: True)))
    (tmp_path / "keep.yaml").write_text(PLAYBOOK)
    with running_node(tmp_path / "node", SETTINGS) as node:

        def shown(line, stdin=b""):
            result = run_command(*line.split(), "-b", node.address, stdin=stdin)
            assert result.code == 0, result.err
            return result.out + result.err

        shown("topic create orders --partitions 24")
        shown("record produce orders --key-separator :", b"".join(b"%d:x\n" % key for key in range(200)))
        shown("record produce orders --partition 0", b"x\n" * 400)
        for command, figure in CHANGES.items():
            for text in (shown(f"{command} --dry-run"), shown(f"{command} -y")):
                lines = text.splitlines()
                assert sum(math.ceil(len(line) / 80) or 1 for line in lines) <= 24, text
                assert all(lines.count(line) == 1 for line in lines if line), text
                assert not figure or " ".join(text.split()).count(figure) == 1, text
