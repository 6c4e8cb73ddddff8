"""The jars of `logctl service connect run`, and a folder with the plugins that have short names, fetched on first use.

PYTHONPATH=tests python tests/support/clusters/connect_plugins.py      fetches them ahead of the tests
"""

from __future__ import annotations

import fcntl
import shutil
from typing import Final

import pytest
from support.clusters.apache import QUICK_FLAGS

from logctl.common.system import folders
from logctl.local.jvm import kafka_jars
from logctl.services.connect.server import KAFKA_VERSION
from logctl.services.connect.server.plugins import install_plugin, is_installed, plugin_source

_HOME: Final = folders.data_home().with_name("logctl-tests")


def worker_environment(*plugins: str) -> dict[str, str]:
    """Variables for a worker with these plugins, and a JVM that starts quickly. Tests must not change the folder."""
    if reason := kafka_jars.available(KAFKA_VERSION):
        pytest.skip(reason)
    kafka_jars.artifacts(KAFKA_VERSION)
    folder = _HOME / "-".join(["plugins", *plugins])
    folder.mkdir(parents=True, exist_ok=True)
    with (folder / ".tests.lock").open("w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        for source in map(plugin_source, plugins):
            if not is_installed(folder, source):
                if shutil.which("mvn") is None:
                    pytest.skip("there is no mvn on PATH")
                install_plugin(folder, source)
    return {"LOGCTL_CONNECT_PLUGINS": str(folder), "KAFKA_JVM_PERFORMANCE_OPTS": " ".join(QUICK_FLAGS)}


if __name__ == "__main__":
    worker_environment("file")
    worker_environment("postgres", "jdbc", "avro")
