"""Apache Kafka's jars, for brokers, tools and Connect workers.

Jars come from Maven, which copies them once per version into the user's data folder, or from an unpacked distribution
that was registered there or is given as `kafka_home`.

    $XDG_DATA_HOME/logctl/apache/VERSION/
      lib/      Apache's jars, and `.whole`: the name and size of each
      home      instead of lib: the path of an unpacked distribution
      pom.xml   the request to Maven
      lock      held while Maven works
"""

from __future__ import annotations

import os
import re
import shlex
from pathlib import Path
from typing import Final, NamedTuple

from logctl.common.errors import LogctlError, OperationFailed, UsageError
from logctl.common.system import folders
from logctl.common.system.private_folders import make_private_folder
from logctl.local.jvm.jar_folder import fill_jar_folder, missing_jar
from logctl.local.jvm.jdk import java
from logctl.local.jvm.maven import Coordinates, MavenRequest, Progress, find_maven

VERSION: Final = "4.4.0"
LOG4J: Final = "2.25.4"
"""Kafka's jars name the logging facade only; the binding that its distribution adds is named in our pom."""

_WITHOUT_MAVEN: Final = "unpack an Apache Kafka distribution and pass its folder with --kafka-home"
_VERSION: Final = re.compile(r"\d+\.\d+\.\d+")


def data_home() -> Path:
    """Where artifacts are kept: `$XDG_DATA_HOME/logctl/apache`, by default below `~/.local/share`."""
    return folders.data_home() / "apache"


# -- the jars ----------------------------------------------------------------------------------------------------------


def artifacts(
    version: str = VERSION, *, kafka_home: Path | None = None, progress: Progress | None = None
) -> list[Path]:
    """The jars of one Apache Kafka version, fetched by Maven when they are not there yet.

    With `kafka_home` the jars of that unpacked distribution, whatever its version.
    """
    if kafka_home is not None:
        return distribution_jars(kafka_home)
    found = installed(version)
    if found is None:
        fetch(version, progress)
        return artifacts(version)
    if found.trouble:
        raise OperationFailed(
            f"Apache Kafka {version} in {found.place} is incomplete: {found.trouble}.",
            f"Reinstall Apache Kafka with `logctl engine install apache --version {version}`.",
        )
    return found.jars


def classpath(version: str = VERSION, *, kafka_home: Path | None = None) -> str:
    """The same jars as one value for `java -cp`."""
    return os.pathsep.join(str(jar) for jar in artifacts(version, kafka_home=kafka_home))


def available(version: str = VERSION, *, kafka_home: Path | None = None) -> str | None:
    """None when this engine can be used here (perhaps after a download), else one sentence with the reason."""
    try:
        java()
        if kafka_home is not None:
            distribution_jars(kafka_home)
        elif installed(version) is None:
            find_maven(f"Apache Kafka {version}", _WITHOUT_MAVEN)
    except LogctlError as reason:
        return reason.message
    return None


class Installed(NamedTuple):
    """A version that is here. `source`: "maven" or "distribution"; `trouble`: why it cannot be used, or empty."""

    version: str
    source: str
    place: Path
    jars: list[Path]
    trouble: str = ""

    @property
    def size_bytes(self) -> int:
        return sum(jar.stat().st_size for jar in self.jars)


def installed(version: str) -> Installed | None:
    """That version, if it is here, whole or not."""
    folder = data_home() / check_version(version)
    if (folder / "lib").is_dir():
        lib = folder / "lib"
        return Installed(version, "maven", lib, sorted(lib.glob("*.jar")), missing_jar(lib))
    try:
        home = Path((folder / "home").read_text(encoding="utf-8").strip())
    except OSError, UnicodeDecodeError:
        return None
    try:
        return Installed(version, "distribution", home, distribution_jars(home))
    except UsageError as gone:
        return Installed(version, "distribution", home, [], gone.message.rstrip("."))


def all_installed() -> list[Installed]:
    """Every version that is here, the newest first."""
    names = [path.name for path in data_home().glob("*") if _VERSION.fullmatch(path.name)]
    ordered = sorted(names, key=lambda name: [int(part) for part in name.split(".")], reverse=True)
    return [found for found in map(installed, ordered) if found is not None]


def check_version(version: str) -> str:
    """The version, when it is written like one. Raises UsageError."""
    if not _VERSION.fullmatch(version):
        raise UsageError(f"{version!r} is not a version of Apache Kafka.", f"Write a Kafka version like {VERSION}.")
    return version


def distribution_jars(home: Path) -> list[Path]:
    """The jars of an unpacked distribution. Raises UsageError."""
    jars = sorted((home / "libs").glob("*.jar"))
    if not any(jar.name.startswith("kafka-clients-") for jar in jars):
        raise UsageError(
            f"{home} is not an unpacked Apache Kafka distribution: there is no libs/kafka-clients-*.jar in it.",
            "Name the Kafka folder that contains bin, config and libs.",
        )
    return jars


def distribution_version(home: Path) -> str:
    """The version of an unpacked distribution, from the name of its client's jar. Raises UsageError."""
    found = (re.fullmatch(r"kafka-clients-(.+)\.jar", jar.name) for jar in distribution_jars(home))
    return check_version(next(match[1] for match in found if match))


def register(home: Path) -> Installed:
    """Register an unpacked distribution under its version. Raises UsageError, OperationFailed."""
    version = distribution_version(home)
    folder = data_home() / version
    if (folder / "lib").is_dir():
        raise UsageError(
            f"Apache Kafka {version} is already installed, fetched by Maven into {folder / 'lib'}.",
            f"Remove the folder {folder} first, or pass --kafka-home {shlex.quote(str(home))} to each command.",
        )
    try:
        make_private_folder(folder)
        (folder / "home").write_text(f"{home.absolute()}\n", encoding="utf-8")
    except OSError as failure:
        raise _unwritable(folder, failure) from failure
    found = installed(version)
    assert found is not None
    return found


# -- Maven -------------------------------------------------------------------------------------------------------------


def fetch(version: str, progress: Progress | None = None) -> None:
    """Fetch that version with Maven, again when it is incomplete. Raises UsageError, OperationFailed,
    DeadlineExceeded."""
    lib = data_home() / check_version(version) / "lib"
    find_maven(f"Apache Kafka {version}", _WITHOUT_MAVEN)
    wanted = [
        Coordinates("org.apache.kafka", "kafka_2.13", version),
        Coordinates("org.apache.kafka", "kafka-tools", version),
        Coordinates("org.apache.logging.log4j", "log4j-slf4j-impl", LOG4J),
    ]
    try:
        fill_jar_folder(MavenRequest(f"Apache Kafka {version}", wanted, _WITHOUT_MAVEN), lib, progress)
    except OSError as failure:
        raise _unwritable(lib.parent, failure) from failure


def _unwritable(folder: Path, failure: OSError) -> OperationFailed:
    return OperationFailed(f"Cannot store Apache Kafka's artifacts in {folder}: {failure.strerror}.")
