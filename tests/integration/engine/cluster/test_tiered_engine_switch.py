"""A change of engine that would leave remote segments unreadable is refused, and changes nothing."""

from __future__ import annotations

from pathlib import Path

import pytest
from support.clusters.data_folder import data_folder
from support.clusters.tier import create_tiered
from support.command_runner import run_command

from logctl.local import local_nodes
from logctl.local.node_engines import NodeEngines, load_engines, save_engines

UNREADABLE = "the records of topic orders in remote storage would be unreadable: "
OTHER_PLUGIN = ("-c", "remote.log.storage.manager.class.name=com.example.Tier")


def refusal(*words: object, code: int = 5) -> str:
    done = run_command(*map(str, words))
    assert done.code == code, done.err
    return " ".join(done.err.split())


def files_in(folder: Path) -> dict[Path, bytes]:
    return {path: path.read_bytes() for path in folder.rglob("*") if path.is_file()}


@pytest.mark.parametrize(
    ("flags", "reason"),
    [
        (("--tier", "s3://archive/kafka?endpoint=http://127.0.0.1:1"), "only for a file:// store"),
        (("--tier", "bucket", "--kafka-version", "4.4.0"), "needs Apache Kafka 4.3, not 4.4.0"),
    ],
)
def test_a_store_that_apache_kafka_cannot_use_is_refused(tmp_path: Path, monkeypatch, flags, reason) -> None:
    monkeypatch.chdir(tmp_path)
    assert reason in refusal("up", "--engine", "apache", "--data", "data", "--detach", "--port", 0, *flags, code=2)
    assert not list(tmp_path.iterdir())


def test_every_way_to_an_engine_without_the_store_is_refused(tmp_path: Path) -> None:
    with data_folder(tmp_path / "data") as folder:
        data, bucket = ("--data", folder.path), tmp_path / "bucket"
        folder.up("--nodes", 2, "--tier", bucket, "-c", "rlmm.config.remote.log.metadata.topic.num.partitions=1")
        switch = "node", "switch-engine", "--to", "apache", "--blocking", *data, *folder.target
        save_engines(folder.path, NodeEngines("logctl", kafka_version="4.4.0"))
        plan = folder.admin(*switch[:-2], "--dry-run", "-o", "json").out
        assert "no topic can use it after this change" in plan
        (tmp_path / "plan.json").write_text(plan)

        create_tiered(folder.address, "orders")
        for level in ("metadata.version=4.4", "share.version=2"):
            raised = folder.admin("cluster", "feature-upgrade", level, "--dry-run", "-o", "json").out
            assert "cannot load the tiered storage plugin" in raised
        processes = [node.pid for node in local_nodes.nodes_in(folder.path)]
        reason = "Aiven's tiered storage plugin from Maven needs Apache Kafka 4.3, not 4.4.0"
        assert f"{UNREADABLE}{reason}" in refusal(*switch, "-y")
        assert UNREADABLE in refusal("node", "switch-engine", "--plan", tmp_path / "plan.json", "-y", *folder.target)
        assert UNREADABLE in refusal("up", "--engine", "apache", *data)
        assert [node.pid for node in local_nodes.nodes_in(folder.path)] == processes
        folder.manage("down")

        before, up = files_in(folder.path), ("up", "--detach", *data, "--engine")
        assert UNREADABLE in refusal(*up, "apache")
        assert "name no remote store" in refusal(*up, "apache", "--unset", "remote.log.storage.url", "--change-tier")
        (config := tmp_path / "server.properties").write_text(
            f"node.id=1\nlog.dirs={folder.path / 'node-1'}\nremote.log.storage.url={bucket.as_uri()}\n"
            f"listeners=PLAINTEXT://127.0.0.1:{folder.port},CONTROLLER://127.0.0.1:{folder.controller_port(1)}\n"
            f"controller.listener.names=CONTROLLER\ncontroller.quorum.voters=1@127.0.0.1:{folder.controller_port(1)}\n"
        )
        start = "node", "start", "--config", config
        assert "add --translate" in refusal(*start, "--engine", "apache", code=2)
        assert UNREADABLE in refusal(*start, "--engine", "apache", "--translate", "--kafka-version", "4.4.0")
        assert f"{UNREADABLE}logctl cannot run the remote storage manager" in refusal(*start, *OTHER_PLUGIN)
        assert files_in(folder.path) == before

        save_engines(folder.path, NodeEngines("apache"))
        assert f"{UNREADABLE}logctl cannot run the remote storage manager" in refusal(*up, "logctl", *OTHER_PLUGIN)
        assert load_engines(folder.path).engine == "apache"
