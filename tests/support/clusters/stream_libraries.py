"""Kafka Streams, Connect with its file connector, MirrorMaker 2 and quixstreams, fetched on first use.

PYTHONPATH=tests python tests/support/clusters/stream_libraries.py      fetches them ahead of the tests
"""

from __future__ import annotations

import fcntl
import hashlib
import os
import shutil
import subprocess
import sys
from collections.abc import Callable
from pathlib import Path
from typing import Final

import pytest

from logctl.common.system import folders
from logctl.local import apache
from logctl.local.jvm.kafka_jars import LOG4J

QUIXSTREAMS: Final = "quixstreams==3.28.2"
"""It needs an older confluent-kafka than the other tests, so it has an environment of its own."""
_PINS: Final = Path(__file__).parents[3] / ".ci" / "constraints-quixstreams.txt"
CONNECT: Final = "4.3.1"
"""The newest release whose file connector Maven resolves; the connector needs a worker of its own release."""
_HOME: Final = folders.data_home().with_name("logctl-tests")
_TIMEOUT_S: Final = 900


def streams_jars() -> list[Path]:
    """What Kafka Streams needs besides the jars of the broker."""
    jars = _jars("streams", f"org.apache.kafka:kafka-streams:{apache.VERSION}")
    return [jar for jar in jars if jar.name.startswith(("kafka-streams-", "rocksdbjni-"))]


def connect_jars() -> list[Path]:
    artifacts = (f"org.apache.kafka:{name}:{CONNECT}" for name in ("connect-runtime", "connect-file"))
    return _jars("connect", *artifacts, f"org.apache.logging.log4j:log4j-slf4j-impl:{LOG4J}")


def mirror_maker_jars() -> list[Path]:
    """MirrorMaker 2 with its client library and the Connect runtime."""
    artifacts = (f"org.apache.kafka:{name}:{CONNECT}" for name in ("connect-runtime", "connect-mirror"))
    return _jars("mirror-maker", *artifacts, f"org.apache.logging.log4j:log4j-slf4j-impl:{LOG4J}")


def spring_jars() -> list[Path]:
    """Spring for Apache Kafka with its own Kafka client."""
    return _jars("spring", "org.springframework.kafka:spring-kafka:3.3.10")


def quixstreams_python() -> Path:
    def install(folder: Path) -> None:
        _run(sys.executable, "-m", "venv", str(folder))
        _run(str(folder / "bin" / "python"), "-m", "pip", "install", "-q", QUIXSTREAMS, PIP_CONSTRAINT=_PINS.as_uri())

    content = f"{QUIXSTREAMS} {_PINS.read_text()} {sys.base_prefix} {sys.version}"
    return _installed("quixstreams", content, install) / "bin" / "python"


def _jars(name: str, *artifacts: str) -> list[Path]:
    dependency = "<dependency><groupId>{}</groupId><artifactId>{}</artifactId><version>{}</version></dependency>"
    dependencies = "".join(dependency.format(*artifact.split(":")) for artifact in artifacts)
    pom = (
        "<project><modelVersion>4.0.0</modelVersion><groupId>logctl</groupId><artifactId>streams</artifactId>"
        f"<version>1</version><packaging>pom</packaging><dependencies>{dependencies}</dependencies></project>"
    )

    def install(folder: Path) -> None:
        if shutil.which("mvn") is None:
            pytest.skip("there is no mvn on PATH")
        (folder / "pom.xml").write_text(pom)
        goal = "dependency:copy-dependencies", f"-DoutputDirectory={folder}"
        _run("mvn", "-B", "-q", "-f", str(folder / "pom.xml"), *goal)

    return sorted(_installed(name, pom, install).glob("*.jar"))


def _installed(name: str, content: str, install: Callable[[Path], None]) -> Path:
    """The folder for this content. One process installs it; an interrupted installation is repeated."""
    folder = _HOME / f"{name}-{hashlib.sha256(content.encode()).hexdigest()[:12]}"
    _HOME.mkdir(parents=True, exist_ok=True)
    with (_HOME / f"{name}.lock").open("w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not (folder / ".complete").exists():
            shutil.rmtree(folder, ignore_errors=True)
            folder.mkdir()
            install(folder)
            (folder / ".complete").touch()
    return folder


def _run(*command: str, **variables: str) -> None:
    env = os.environ | variables
    done = subprocess.run(command, env=env, capture_output=True, text=True, timeout=_TIMEOUT_S, check=False)
    assert done.returncode == 0, done.stdout + done.stderr


if __name__ == "__main__":
    streams_jars()
    connect_jars()
    mirror_maker_jars()
    quixstreams_python()
