"""Downloads Apache Kafka and Apache Flink where they are missing. Each function raises UsageError without a JDK."""

from __future__ import annotations

from pathlib import Path

from logctl.common.errors import UsageError
from logctl.local.jvm import flink_jars, kafka_jars
from logctl.local.jvm.jdk import jdk
from logctl.local.jvm.kafka_jars import Installed
from logctl.local.reporter import Reporter


def require_kafka(version: str, kafka_home: Path | str | None, reporter: Reporter) -> None:
    """Check the distribution in `kafka_home`, or else download the version unless it is on this machine."""
    jdk()
    if kafka_home is not None:
        kafka_jars.distribution_jars(Path(kafka_home))
    elif kafka_jars.installed(version) is None:
        _fetch_kafka(version, reporter)


def jars_of(version: str, kafka_home: Path | None, reporter: Reporter) -> list[Path]:
    """Return Apache Kafka's jars, after `require_kafka`."""
    require_kafka(version, kafka_home, reporter)
    return kafka_jars.artifacts(version, kafka_home=kafka_home)


def install_kafka(version: str | None, reporter: Reporter) -> Installed:
    """Return the installation of a version or of the default version. Repeats an incomplete download."""
    jdk()
    version = version or kafka_jars.VERSION
    kafka = kafka_jars.installed(version)
    if kafka is not None and kafka.trouble and kafka.source == "distribution":
        raise UsageError(
            f"Apache Kafka {version} was installed with --kafka-home {kafka.place}, but {kafka.trouble}",
            f"restore {kafka.place}, or name another unpacked Kafka distribution with --kafka-home DIR",
        )
    if kafka is None or kafka.trouble:
        _fetch_kafka(version, reporter)
        kafka = kafka_jars.installed(version)
    assert kafka is not None
    return kafka


def _fetch_kafka(version: str, reporter: Reporter) -> None:
    reporter.note(f"Apache Kafka {version} is not installed: downloading about 120 MB with Maven")
    with reporter.download("apache") as count_file:
        kafka_jars.fetch(version, count_file)


def install_flink(reporter: Reporter) -> Installed:
    """Return the installation of Apache Flink, after a download if any jar is missing."""
    jdk("Apache Flink")
    flink = flink_jars.installed_flink()
    if flink is not None and not flink.trouble:
        return flink
    reporter.note(f"Apache Flink {flink_jars.FLINK_VERSION} is not installed: downloading about 150 MB with Maven")
    with reporter.download("flink") as count_file:
        return flink_jars.fetch_flink(count_file)
