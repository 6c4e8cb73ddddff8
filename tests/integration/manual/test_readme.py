"""The README's commands work in the order given, and print the previews that it shows."""

from __future__ import annotations

import re

from support.manual import new_user, unprinted
from support.readme import duties, example, inline_command

OWN_CLUSTER = """
logctl up --detach --secure --data existing
logctl context remove existing
cp existing/tls/admin.properties client.properties
"""


def test_every_command_works_in_the_order_given(tmp_path):
    with new_user(tmp_path) as shell:

        def run(*commands: str) -> str:
            done = shell.run("\n".join(commands))
            assert done.returncode == 0, done.stdout
            return done.stdout

        session = re.findall(r"(?m)^\$ (.*)\n((?:[^$].*\n)*)", example("$ logctl"))
        for command, shown in session:
            preview, question, _ = re.sub(r"undo \w+:", "undo ...:", shown).partition("Go ahead")
            if question:  # at a terminal, the reader sees the preview and answers
                assert unprinted(preview, run(f"{command} --dry-run", f"{command} -y")) == []
            else:
                run(command)

        *changes, lag = duties()
        assert len(changes) == 5
        assert "total lag 600" in run(*(f"{change} -y" for change in changes), lag)
        (shell.folder / "new-topic.yaml").write_text(example("steps:"), encoding="utf-8")
        assert "partitions 6" in run(f"{inline_command('logctl playbook run')} -y", "logctl topic describe payments")
        (shell.folder / "script.py").write_text(example("import api"), encoding="utf-8")
        assert "create topic refunds" in run("python script.py", inline_command("logctl down"))

        assert "is healthy" in run(OWN_CLUSTER, example("context add").replace("kafka-1", "127.0.0.1"))
        run(f"{inline_command('logctl audit share')} -y")
