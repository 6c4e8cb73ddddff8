"""The jars of Aiven's plugin for tiered storage, with its backend for a folder. Maven has no other backend.

$XDG_DATA_HOME/logctl/tier-plugin/VERSION/lib/
"""

from __future__ import annotations

from pathlib import Path
from typing import Final

from logctl.common.errors import OperationFailed
from logctl.common.system import folders
from logctl.local.jvm.jar_folder import fill_jar_folder, missing_jar
from logctl.local.jvm.maven import Coordinates, MavenRequest, Progress

PLUGIN_VERSION: Final = "1.0.0"
_WITHOUT_MAVEN: Final = (
    "unpack the tiered storage plugin into a folder DIR and pass -c 'remote.log.storage.manager.class.path=DIR/*'"
)


def plugin_folder() -> Path:
    return folders.data_home() / "tier-plugin" / PLUGIN_VERSION / "lib"


def has_plugin() -> bool:
    return plugin_folder().is_dir() and not missing_jar(plugin_folder())


def fetch_plugin(progress: Progress | None = None) -> Path:
    """The folder of the jars, fetched by Maven unless they are there. Raises LogctlError."""
    if not has_plugin():
        parts = ("core", "storage-filesystem")
        jars = [Coordinates("io.aiven", f"tiered-storage-for-apache-kafka-{part}", PLUGIN_VERSION) for part in parts]
        request = MavenRequest(f"Aiven's tiered storage plugin {PLUGIN_VERSION}", jars, _WITHOUT_MAVEN)
        try:
            fill_jar_folder(request, plugin_folder(), progress)
        except OSError as error:
            message = f"cannot install {request.title} in {plugin_folder()}: {error.strerror}"
            raise OperationFailed(message, _WITHOUT_MAVEN) from error
    return plugin_folder()
