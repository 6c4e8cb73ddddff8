"""A context protects its cluster from commands and services that give only an address."""

import pytest
from support.clusters.node import running_node
from support.command_runner import run_command

import logctl.api
from logctl.common.errors import Declined


def test_records_are_masked_and_nothing_writes(tmp_path, monkeypatch):
    for kind in ("config", "state"):
        monkeypatch.setenv(f"XDG_{kind.upper()}_HOME", str(tmp_path / kind))

    def run(line, code=0, stdin=b""):
        result = run_command(*line.split(), stdin=stdin)
        assert result.code == code, result.err
        return result

    with running_node(tmp_path / "node") as node:
        at = f"-b {node.address}"
        run(f"topic create cards {at}")
        run(f"record produce cards {at}", stdin=b'{"card": "4111"}\n')
        run(f"context add prod {at} --guard read-only -X logctl.mask=value:$.card")
        run("context test prod --remember")
        run("context set prod -b 127.0.0.1:1")
        script = f"apache kafka-console-consumer.sh --bootstrap-server {node.address} --topic cards --partition 0"
        for line in (f"record consume cards {at}", f"{script} --offset 0 --max-messages 1"):
            shown = run(line).out
            assert ("***" in shown, "4111" in shown) == (True, False)
        for line in ("record produce cards", "topic delete cards -y", "registry run --port 0 --detach"):
            assert "context prod" in run(f"{line} {at}", 5).err
        with logctl.api.connect(node.address) as kafka, pytest.raises(Declined):
            kafka.topic.delete("cards").apply(yes=True)
        assert run(f"topic list -o name {at}").out.split() == ["cards"]
