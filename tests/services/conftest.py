"""Fixtures for tests that start services."""

from __future__ import annotations

import os
from collections.abc import Iterator
from pathlib import Path

import pytest
from support.services import kill_everything

from logctl.services.connect.server import KAFKA_VERSION

_JAVA = """\
#!/bin/sh
[ "$1" = -version ] && echo 'openjdk version "21.0.2"' >&2 && exit
for last; do :; done
if grep -q '^fail=' "$last"; then
    echo 'ERROR Stopping due to error'; echo "java.lang.IllegalStateException: $(grep '^fail=' "$last")"; exit 2
fi
if grep -q '^herder=' "$last"; then
    echo 'ERROR A harmless error'; trap '' TERM
    echo 'ERROR [Worker clientId=c, groupId=g] Uncaught exception in herder work thread, exiting:  (DistributedHerder)'
    echo 'org.apache.kafka.common.errors.TopicAuthorizationException: Not authorized'; exec sleep 600
fi
trap 'echo INFO Herder stopped; exit' TERM
echo 'INFO REST resources initialized'; echo 'INFO Finished starting connectors and tasks'
while :; do sleep 0.1; done
"""


@pytest.fixture
def folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[Path]:
    """The default data folder. Its nodes and the test's services are killed at the end."""
    for name in [name for name in os.environ if name.startswith("LOGCTL_")]:
        monkeypatch.delenv(name)
    monkeypatch.setenv("LOGCTL_DATA", str(tmp_path / "data"))
    yield tmp_path / "data"
    kill_everything(tmp_path / "data")


@pytest.fixture
def scripted_java(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """A script in place of the worker's JVM, for tests of the supervisor. The setting `fail` ends its start;
    with `herder` it logs a fatal error and hangs."""
    java, lib = tmp_path / "jdk/bin/java", tmp_path / "share/logctl/apache" / KAFKA_VERSION / "lib"
    java.parent.mkdir(parents=True)
    java.write_text(_JAVA)
    java.chmod(0o755)
    lib.mkdir(parents=True)
    monkeypatch.setenv("JAVA_HOME", str(tmp_path / "jdk"))
    monkeypatch.setenv("XDG_DATA_HOME", str(tmp_path / "share"))
