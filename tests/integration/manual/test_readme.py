"""The README's commands work on a secured cluster: connecting to it, the six duties, the playbook and the script."""

from __future__ import annotations

import re

import pytest
from support.manual import ROOT, blocks, new_user

EXISTING_CLUSTER = """
logctl up --detach --secure --data existing -c log.cleaner.backoff.ms=200
logctl context remove existing
cp existing/tls/admin.properties client.properties
"""
GROUP_WITH_LAG = """
echo apples:2 | logctl record produce prices --key-separator :
logctl group reset billing --topic prices --to-earliest -y
"""


@pytest.mark.smoke
def test_the_commands_work_on_a_secured_cluster(tmp_path):
    _install, _test, connect, playbook, run_playbook, script = (block.text for block in blocks("../README.md"))
    *changes, lag = re.findall(r"(?m)^\| \[.*\| `(logctl .*)` \|$", (ROOT / "README.md").read_text(encoding="utf-8"))
    changes = [change.replace("--to-brokers 4,5,6", "--to-brokers 1") for change in changes]  # the only broker
    create, *others = (f"{change} -y" for change in changes)  # at a terminal, the reader answers instead
    assert len(changes) == 5

    with new_user(tmp_path) as shell:

        def run(*commands: str) -> str:
            done = shell.run("\n".join(commands))
            assert done.returncode == 0, done.stdout
            return done.stdout

        assert "is healthy" in run(EXISTING_CLUSTER, connect.replace("kafka-1", "127.0.0.1"))
        assert "total lag 1" in run(create, GROUP_WITH_LAG, *others, lag)
        (shell.folder / "new-topic.yaml").write_text(playbook, encoding="utf-8")
        assert "partitions 6" in run(f"{run_playbook.strip()} -y", "logctl topic describe payments")
        (shell.folder / "script.py").write_text(script, encoding="utf-8")
        assert "create topic orders" in run("python script.py")
