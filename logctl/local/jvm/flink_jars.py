"""Apache Flink's jars for a local SQL gateway, in `$XDG_DATA_HOME/logctl/flink/VERSION/lib`."""

from __future__ import annotations

from pathlib import Path
from typing import Final

from logctl.common.errors import OperationFailed
from logctl.common.system import folders
from logctl.local.jvm.jar_folder import fill_jar_folder, missing_jar
from logctl.local.jvm.kafka_jars import LOG4J, Installed
from logctl.local.jvm.maven import Coordinates, MavenRequest, Progress, find_maven

FLINK_VERSION: Final = "2.2.1"
"""The newest release for which there is a Kafka connector."""
_MODULES: Final = (
    "clients", "sql-gateway", "table-api-java-bridge", "table-runtime", "table-planner-loader", "json",
    "connector-base", "connector-files",
)  # fmt: skip
_REQUEST: Final = MavenRequest(
    f"Apache Flink {FLINK_VERSION}",
    [
        *(Coordinates("org.apache.flink", f"flink-{module}", FLINK_VERSION) for module in _MODULES),
        Coordinates("org.apache.flink", "flink-sql-connector-kafka", "5.0.0-2.2"),
        Coordinates("com.github.luben", "zstd-jni", "1.5.6-10"),  # Flink brings only the other compression codecs
        Coordinates("org.apache.logging.log4j", "log4j-slf4j-impl", LOG4J),
    ],
    "name a running Flink SQL gateway with --flink URL",
)


def _lib() -> Path:
    return folders.data_home() / "flink" / FLINK_VERSION / "lib"


def installed_flink() -> Installed | None:
    """Whole or not."""
    lib = _lib()
    return Installed(FLINK_VERSION, "maven", lib, sorted(lib.glob("*.jar")), missing_jar(lib)) if lib.is_dir() else None


def fetch_flink(progress: Progress | None = None) -> Installed:
    """Fetch the jars, unless all are there. Raises UsageError, OperationFailed, DeadlineExceeded."""
    found = installed_flink()
    if found is None or found.trouble:
        find_maven(_REQUEST.title, _REQUEST.alternative)
        try:
            fill_jar_folder(_REQUEST, _lib(), progress)
        except OSError as failure:
            raise OperationFailed(f"Cannot store Apache Flink in {_lib().parent}: {failure.strerror}.") from failure
        found = installed_flink()
    assert found is not None
    return found
