"""Apache Kafka with Aiven's plugin for tiered storage, on a folder.

PYTHONPATH=tests python tests/support/clusters/aiven.py      fetches the jars ahead of the tests
"""

from __future__ import annotations

from collections.abc import Mapping
from pathlib import Path

from support.clusters.apache import HEAP, QUICK_FLAGS, skip_without
from support.clusters.standalone_apache import StandaloneApache
from support.ports import free_port

from logctl.local import apache
from logctl.local.jvm.tier_plugin import fetch_plugin
from logctl.tier.engines import KAFKA_WITH_PLUGIN


def _fetch() -> str:
    apache.artifacts(KAFKA_WITH_PLUGIN)
    return f"{fetch_plugin()}/*"


def plugin_class_path() -> str:
    """Fetches the plugin and its Apache Kafka; the test is skipped with the reason when they cannot be had."""
    return skip_without(_fetch)


def plugin_settings(store: Path) -> dict[str, str]:
    """The settings of a single broker with a plain listener, as the plugin's manual gives them."""
    return {
        "remote.log.storage.system.enable": "true",
        "remote.log.storage.manager.class.name": "io.aiven.kafka.tieredstorage.RemoteStorageManager",
        "remote.log.storage.manager.class.path": plugin_class_path(),
        "rsm.config.chunk.size": "4194304",
        "rsm.config.storage.backend.class": "io.aiven.kafka.tieredstorage.storage.filesystem.FileSystemStorage",
        "rsm.config.storage.root": str(store),
        "remote.log.metadata.manager.listener.name": "PLAINTEXT",
        "rlmm.config.remote.log.metadata.topic.replication.factor": "1",
        "rlmm.config.remote.log.metadata.topic.min.isr": "1",
        "rlmm.config.remote.log.metadata.topic.num.partitions": "3",
        "remote.log.manager.task.interval.ms": "200",
        "log.retention.check.interval.ms": "200",
        "log.initial.task.delay.ms": "0",
    }


def aiven_node(
    directory: Path, store: Path, settings: Mapping[str, str] | None = None, *, quick: bool = True
) -> StandaloneApache:
    """A node that is not started yet: use it as a context manager. Without `quick` the JVM has a server's flags."""
    store.mkdir(parents=True, exist_ok=True)
    given = {**plugin_settings(store), **(settings or {})}
    node = StandaloneApache(directory, free_port(), free_port(), given, version=KAFKA_WITH_PLUGIN)
    node.dies_with_parent = True
    if quick:
        node.heap, node.jvm_flags = HEAP, QUICK_FLAGS
    return node


if __name__ == "__main__":
    _fetch()
