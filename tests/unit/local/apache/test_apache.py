"""Apache Kafka as an engine: missing Java, distributions, versions and logs."""

from __future__ import annotations

from pathlib import Path

import pytest
from support.shared.apache_engine import maven, tools

from logctl.common.errors import OperationFailed, UsageError
from logctl.local import apache

__all__ = ["tools"]


# What is missing ------------------------------------------------------------------------------------------------------


def test_missing_java_is_reported(tools: Path) -> None:
    with pytest.raises(UsageError, match="needs a Java runtime of version 17 or newer: there is no java on PATH"):
        apache.java()
    assert "no java on PATH" in str(apache.available())


def test_a_folder_that_is_no_distribution_is_refused(tools: Path, tmp_path: Path) -> None:
    with pytest.raises(UsageError, match="is not an unpacked Apache Kafka distribution"):
        apache.artifacts(kafka_home=tmp_path)


def test_an_unwritable_data_folder_is_named(tools: Path, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    maven(tools, "true")
    (tmp_path / "a file").touch()
    monkeypatch.setenv("XDG_DATA_HOME", str(tmp_path / "a file"))
    with pytest.raises(OperationFailed, match=r"Cannot store Apache Kafka's artifacts in .*Not a directory"):
        apache.artifacts()


@pytest.mark.parametrize("version", ["4.3", "../../etc", "4.3.1</version>", ""])
def test_a_version_is_written_like_one(tools: Path, version: str) -> None:
    with pytest.raises(UsageError, match="is not a version of Apache Kafka"):
        apache.artifacts(version)


def test_a_distribution_is_registered_under_its_version(tools: Path, tmp_path: Path) -> None:
    libs = tmp_path / "kafka" / "libs"
    libs.mkdir(parents=True)
    (libs / "kafka-clients-4.2.0.jar").touch()
    found = apache.register(tmp_path / "kafka")
    assert (found.version, found.source, found.place) == ("4.2.0", "distribution", tmp_path / "kafka")
    assert apache.artifacts("4.2.0") == [libs / "kafka-clients-4.2.0.jar"]
    assert [one.version for one in apache.all_installed()] == ["4.2.0"]
    (libs / "kafka-clients-4.2.0.jar").unlink()
    with pytest.raises(OperationFailed, match=r"is incomplete: .* is not an unpacked Apache Kafka distribution"):
        apache.artifacts("4.2.0")


# Why a JVM died -------------------------------------------------------------------------------------------------------


@pytest.mark.parametrize(
    ("log", "decisive"),
    [
        ("", "the cause is unknown, because the JVM logged nothing"),
        ("[now] INFO starting\n[now] INFO stopped\n", "[now] INFO stopped"),
        ("[now] INFO a\n[now] ERROR gave up (kafka.Kafka$)\n[now] INFO b", "[now] ERROR gave up (kafka.Kafka$)"),
        (
            "[now] ERROR Exiting (kafka.Kafka$)\norg.example.OuterException: it failed\n\tat a.B.c(B.java:1)\n"
            "Caused by: java.net.BindException: Address already in use\n\t... 3 more\n[now] ERROR again\n",
            "java.net.BindException: Address already in use",
        ),
        (
            "Error occurred during initialization of VM\nToo small maximum heap",
            "Error occurred during initialization of VM Too small maximum heap",
        ),
        ("Unrecognized VM option 'UseMagic'\nError: Could not create", "Unrecognized VM option 'UseMagic'"),
        ("Invalid maximum heap size: -Xmxx\nError: Could not create", "Invalid maximum heap size: -Xmxx"),
    ],
)
def test_the_decisive_line_of_a_log(log: str, decisive: str) -> None:
    assert apache.decisive_line(log) == decisive
