"""Apache Kafka as an engine: Java and the installation of jars, with scripts in place of java and mvn."""

from __future__ import annotations

from pathlib import Path

import pytest
from support.shared.apache_engine import maven, script, tools

from logctl.common.errors import OperationFailed, UsageError
from logctl.local import apache

__all__ = ["tools"]


def has_java(tools: Path, version: str = "21.0.2") -> None:
    script(tools / "java", f"echo 'openjdk version \"{version}\" 2024-01-16' >&2")


@pytest.mark.parametrize(("printed", "version"), [("1.8.0_392", 8), ("11.0.21", 11)])
def test_an_old_java_is_named(tools: Path, printed: str, version: int) -> None:
    has_java(tools, printed)
    with pytest.raises(UsageError, match=f"bin/java is version {version}"):
        apache.java()


def test_a_java_that_does_not_run_is_named(tools: Path) -> None:
    script(tools / "java", "exit 1")
    with pytest.raises(UsageError, match="bin/java does not run"):
        apache.java()


def test_java_home_goes_before_the_path(tools: Path, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    has_java(tools, "17.0.1")
    home = tmp_path / "jdk"
    (home / "bin").mkdir(parents=True)
    has_java(home / "bin", "25")
    monkeypatch.setenv("JAVA_HOME", str(home))
    assert apache.java() == home / "bin" / "java"


def test_missing_maven_is_reported_with_the_alternative(tools: Path) -> None:
    has_java(tools)
    with pytest.raises(UsageError, match="no mvn on PATH") as refusal:
        apache.artifacts()
    assert "--kafka-home" in refusal.value.hint
    assert "no mvn on PATH" in str(apache.available())


def test_an_unpacked_distribution_needs_no_maven(tools: Path, tmp_path: Path) -> None:
    has_java(tools)
    libs = tmp_path / "kafka" / "libs"
    libs.mkdir(parents=True)
    jars = [libs / "kafka-clients-4.3.1.jar", libs / "kafka_2.13-4.3.1.jar"]
    for jar in jars:
        jar.touch()
    assert apache.artifacts(kafka_home=tmp_path / "kafka") == jars
    assert apache.available(kafka_home=tmp_path / "kafka") is None


def test_artifacts_are_fetched_once(tools: Path) -> None:
    maven(tools, 'mkdir -p "$out"; touch "$out/one.jar"; echo run >> "$(dirname "$out")/runs"')
    first, second = apache.artifacts(), apache.artifacts()
    assert [jar.name for jar in first] == ["one.jar"]
    assert first == second
    assert (apache.data_home() / apache.VERSION / "runs").read_text() == "run\n"


def test_an_interrupted_fetch_is_begun_anew(tools: Path) -> None:
    maven(tools, 'mkdir -p "$out"; touch "$out/half.jar"; echo "[ERROR] Connection reset" >&2; exit 1')
    with pytest.raises(OperationFailed, match=r"Maven could not fetch .*Connection reset"):
        apache.artifacts()
    maven(tools, 'mkdir -p "$out"; touch "$out/whole.jar"')
    assert [jar.name for jar in apache.artifacts()] == ["whole.jar"]


@pytest.mark.parametrize(
    ("output", "message"),
    [
        ("[ERROR] Could not transfer artifact a:b:pom:1: Unknown host somewhere", "Maven repository was not reached"),
        (
            "[ERROR] Could not find artifact org.apache.kafka:kafka_2.13:jar:9.9.9",
            "Maven did not find Apache Kafka 9.9.9",
        ),
    ],
)
def test_reasons_of_a_failed_fetch_are_distinguished(tools: Path, output: str, message: str) -> None:
    maven(tools, f'echo "{output}"; exit 1')
    with pytest.raises(OperationFailed, match=message):
        apache.artifacts("9.9.9")


def test_each_fetched_file_is_reported(tools: Path) -> None:
    maven(tools, 'mkdir -p "$out"; touch "$out/one.jar"; echo "Downloaded from there: scheme://host/a/one.jar (1 kB)"')
    fetched: list[str] = []
    apache.fetch("4.3.1", fetched.append)
    assert fetched == ["one.jar"]


def test_artifacts_that_are_not_whole_any_more_are_named_and_fetched_anew(tools: Path) -> None:
    maven(tools, 'mkdir -p "$out"; echo text > "$out/one.jar"; echo text > "$out/two.jar"')
    [one, two] = apache.artifacts()
    two.unlink()
    with pytest.raises(OperationFailed, match=r"is incomplete: two\.jar is missing") as refusal:
        apache.artifacts()
    assert "logctl engine install apache" in refusal.value.hint
    one.write_text("t")
    found = apache.installed(apache.VERSION)
    assert found is not None
    assert found.trouble == "one.jar has 1 bytes instead of 5"
    apache.fetch(apache.VERSION)
    assert len(apache.artifacts()) == 2
